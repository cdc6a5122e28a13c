namespace Graft.Run.Files;

/// <summary>The kind of an operation in a <see cref="TreeBatch"/>. The values are persisted in logs.</summary>
internal enum TreeOperationKind : byte
{
    Directory = 1,
    Write = 2,
    Publish = 3,
    Link = 4,
    Move = 5,
    Delete = 6,
    Attributes = 7,
    Discard = 8,
    Restoring = 9,
    Incomplete = 10,
    Defer = 11,
    ApplyDeferred = 12,
}
