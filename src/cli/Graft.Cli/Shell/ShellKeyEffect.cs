namespace Graft.Cli;

/// <summary>The action that a key requires from the shell, beyond editing the line.</summary>
internal enum ShellKeyEffect
{
    None,
    Enter,
    Complete,
    Cancel,
    Quit,
    Clear,
    Search,
    Edit,
}
