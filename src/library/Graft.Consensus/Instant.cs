namespace Graft.Consensus;

/// <summary>A reading of one node's monotonic clock, in units of 100 ns since an arbitrary origin.</summary>
/// <remarks>
/// The clock must include suspended time (<c>CLOCK_BOOTTIME</c>), or a lease could outlast the followers' promise not
/// to vote. Readings from different nodes are not comparable and are never sent in messages. Addition saturates at
/// <see cref="Never"/>.
/// </remarks>
public readonly record struct Instant(long Ticks) : IComparable<Instant>
{
    /// <summary>An instant later than any reading, for a deadline that never expires.</summary>
    public static Instant Never => new(long.MaxValue);

    /// <summary>An instant earlier than any reading, for an event that has never happened.</summary>
    public static Instant DistantPast => new(long.MinValue);

    public static Instant operator +(Instant instant, TimeSpan span)
    {
        Invariant.Check(span >= TimeSpan.Zero);
        return instant.Ticks > long.MaxValue - span.Ticks ? Never : new Instant(instant.Ticks + span.Ticks);
    }

    /// <summary>
    /// Returns the time from <paramref name="right"/> to the left operand. Saturates instead of overflowing.
    /// </summary>
    public static TimeSpan operator -(Instant left, Instant right)
    {
        Int128 difference = (Int128)left.Ticks - right.Ticks;
        return difference > long.MaxValue ? TimeSpan.MaxValue
            : difference < long.MinValue ? TimeSpan.MinValue
            : new TimeSpan((long)difference);
    }

    public static bool operator <(Instant left, Instant right) => left.Ticks < right.Ticks;

    public static bool operator >(Instant left, Instant right) => left.Ticks > right.Ticks;

    public static bool operator <=(Instant left, Instant right) => left.Ticks <= right.Ticks;

    public static bool operator >=(Instant left, Instant right) => left.Ticks >= right.Ticks;

    /// <summary>Returns the earlier of two instants.</summary>
    public static Instant Earlier(Instant left, Instant right) => left < right ? left : right;

    /// <summary>Returns the later of two instants.</summary>
    public static Instant Later(Instant left, Instant right) => left > right ? left : right;

    public int CompareTo(Instant other) => Ticks.CompareTo(other.Ticks);

    public override string ToString() =>
        this == Never
            ? "never"
            : string.Create(System.Globalization.CultureInfo.InvariantCulture, $"{Ticks / 10_000.0:0.###} ms");
}
