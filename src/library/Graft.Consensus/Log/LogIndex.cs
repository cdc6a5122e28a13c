namespace Graft.Consensus;

/// <summary>
/// The position of an entry in the log, starting at 1 (thesis §3.5). Zero is the position before the first entry.
/// </summary>
public readonly record struct LogIndex(ulong Value) : IComparable<LogIndex>
{
    /// <summary>The position before the first entry.</summary>
    public static LogIndex Zero => default;

    /// <summary>The index after this one.</summary>
    public LogIndex Next => new(Value + 1);

    /// <summary>The index before this one. Throws an overflow exception for zero.</summary>
    public LogIndex Previous => new(Value - 1);

    public static LogIndex operator +(LogIndex index, ulong count) => new(index.Value + count);

    /// <summary>Returns the number of entries in (<paramref name="right"/>, <paramref name="left"/>].</summary>
    public static ulong operator -(LogIndex left, LogIndex right) => left.Value - right.Value;

    public static bool operator <(LogIndex left, LogIndex right) => left.Value < right.Value;

    public static bool operator >(LogIndex left, LogIndex right) => left.Value > right.Value;

    public static bool operator <=(LogIndex left, LogIndex right) => left.Value <= right.Value;

    public static bool operator >=(LogIndex left, LogIndex right) => left.Value >= right.Value;

    /// <summary>Returns the lower of two indexes.</summary>
    public static LogIndex Min(LogIndex left, LogIndex right) => left < right ? left : right;

    /// <summary>Returns the higher of two indexes.</summary>
    public static LogIndex Max(LogIndex left, LogIndex right) => left > right ? left : right;

    public int CompareTo(LogIndex other) => Value.CompareTo(other.Value);

    public override string ToString() => Value.ToString(System.Globalization.CultureInfo.InvariantCulture);
}
