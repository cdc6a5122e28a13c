namespace Graft.Sqlite;

/// <summary>The time that the statements of one call see, in every execution of that call.</summary>
/// <param name="Milliseconds">The time, in milliseconds since 1970.</param>
/// <param name="Order">How the time relates to the times of other commits.</param>
internal readonly record struct CallTime(long Milliseconds, TimeOrder Order)
{
    internal CallTime(DateTimeOffset time, TimeOrder order)
        : this(time.ToUnixTimeMilliseconds(), order) { }
}
