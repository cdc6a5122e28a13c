namespace Graft.Run;

/// <summary>What a node does with a <c>graft exec</c> command.</summary>
internal enum ExecRoute
{
    /// <summary>Run the command in this machine's current run.</summary>
    Here,

    /// <summary>Skip the command, because another machine runs the application.</summary>
    Skip,

    /// <summary>Run the command on this machine without the application, taking over if necessary.</summary>
    Maintenance,

    /// <summary>Decide again shortly, because the application may be about to recover or to fail again.</summary>
    Wait,

    /// <summary>Fail without running the command.</summary>
    Refuse,
}
