namespace Graft.Cli;

/// <summary>The kind of call made to a cluster, which determines the outcome reported on failure.</summary>
internal enum CallKind
{
    Read,
    Write,
    Members,
    Transfer,
}
