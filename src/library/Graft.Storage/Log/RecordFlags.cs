namespace Graft.Storage;

[Flags]
internal enum RecordFlags : byte
{
    None = 0,

    /// <summary>An entry stored without a payload, as on a witness.</summary>
    HeadersOnly = 1,

    /// <summary>An existing entry, copied from a segment that is being retired.</summary>
    Moved = 2,

    /// <summary>A start record that also drops the later entries.</summary>
    Reset = 4,

    /// <summary>The end record of the last batch before a clean shutdown.</summary>
    Clean = 8,

    /// <summary>
    /// On a segment's first record: entire groups may have been lost, and the host has not yet called
    /// <see cref="WriteAheadLog.SettleGroups()"/> to resolve which.
    /// </summary>
    LacksGroups = 16,

    /// <summary>
    /// A retire record for segment 0, which doesn't exist, whose body is a group's history of terms. Releases before
    /// 0.6.0 skip it, whereas they would take an unknown kind for corruption.
    /// </summary>
    History = 32,
}
