namespace Graft.Run.Supervisor;

/// <summary>The kinds of call that remove a name, as in <see cref="HintKind.RemovingHidden"/>.</summary>
[Flags]
internal enum RemovalCalls
{
    None = 0,
    Unlink = 1,
    RemoveDirectory = 2,
    Rename = 4,
}
