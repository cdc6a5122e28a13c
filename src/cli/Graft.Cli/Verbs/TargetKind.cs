namespace Graft.Cli;

/// <summary>The kinds of <see cref="CommandTarget"/>.</summary>
internal enum TargetKind
{
    /// <summary>The default database or a named one, whichever the invocation selects.</summary>
    Database,

    /// <summary>The databases of a SQL cluster, which the command lists or creates.</summary>
    Cluster,

    /// <summary>The data of a <c>graft run</c> application.</summary>
    Application,

    /// <summary>An application's own state machines.</summary>
    StateMachine,

    /// <summary>A file or directory on this machine.</summary>
    LocalPath,
}
