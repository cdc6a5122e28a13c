namespace Graft.Sqlite;

/// <summary>What an undo does with a row.</summary>
internal enum UndoAction
{
    Restore,

    /// <summary>The row already has its old values.</summary>
    Present,

    /// <summary>An earlier undo of the same write restored the row.</summary>
    RestoredEarlier,
    Skip,
}
