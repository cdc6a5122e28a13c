namespace Graft.Sqlite.Tests;

/// <summary>The source of the evidence about writes in a generated case.</summary>
public enum UndoEvidence
{
    None,

    /// <summary>The hooks of the test's own connection, as when statements are replayed.</summary>
    Hooks,

    /// <summary>A replay of a node's log, which switches from statements to effects at a random entry.</summary>
    Replay,
}
