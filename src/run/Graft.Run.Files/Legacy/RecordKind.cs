namespace Graft.Run.Files;

/// <summary>The kind of a journal record. The values are persisted.</summary>
internal enum RecordKind : byte
{
    /// <summary>The first record, which holds the journal's initial state.</summary>
    Head = 1,

    /// <summary>An accepted command, with its log index.</summary>
    Command = 2,

    /// <summary>Commits the preceding records and stores the node's changed rows.</summary>
    Commit = 3,
}
