namespace Graft.Storage;

/// <summary>
/// The type of a log record (docs/internals/storage-format.md, 2.2). The numeric values are part of the disk format.
/// </summary>
internal enum RecordKind : byte
{
    Command = EntryKind.Command,
    NoOp = EntryKind.NoOp,
    Membership = EntryKind.Membership,
    Truncate = 4,
    Start = 5,
    Segments = 6,
    Retire = 7,
    Remove = 8,
    End = 9,
    Runs = 10,
}
