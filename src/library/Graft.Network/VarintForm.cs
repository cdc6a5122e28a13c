namespace Graft.Network;

/// <summary>How a varint was encoded. Each format decides which forms it accepts.</summary>
internal enum VarintForm
{
    /// <summary>The shortest encoding of the value.</summary>
    Canonical,

    /// <summary>A longer encoding than necessary, which ends with a zero byte.</summary>
    Padded,

    /// <summary>The tenth byte is the last, but has bits beyond the 64th. The value omits those bits.</summary>
    Overflowing,

    /// <summary>The tenth byte isn't the last.</summary>
    TooLong,

    /// <summary>The input ends before the varint does.</summary>
    Truncated,
}
