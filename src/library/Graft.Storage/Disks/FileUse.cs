namespace Graft.Storage;

/// <summary>What a <see cref="TrackedFile"/> is for, which determines the changes that its owner makes.</summary>
internal enum FileUse
{
    /// <summary>The data directory's lock.</summary>
    Lock,

    /// <summary>A log segment, which never shrinks.</summary>
    Log,

    /// <summary>A snapshot, which never changes.</summary>
    Snapshot,

    /// <summary>A file of a state machine.</summary>
    State,
}
