namespace Graft.Run.Files;

/// <summary>The kind of process that has removed an entry.</summary>
internal enum Remover : byte
{
    Application,

    /// <summary>
    /// Either the application or an outside process. For example, the removal coincided with a call of a process that
    /// the supervisor can't inspect. See <see cref="AmbiguousDeletions"/>.
    /// </summary>
    Hidden,
    Outside,
}

/// <summary>The calls whose paths the supervisor can't read. The values are part of its protocol.</summary>
[Flags]
internal enum HiddenCalls
{
    None = 0,
    Unlink = 1,
    RemoveDirectory = 2,
    Rename = 4,
}
