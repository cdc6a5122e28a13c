namespace Graft.Coordination;

/// <summary>
/// An entry's time to live, as specified in a command. If all values are zero, the entry doesn't expire.
/// </summary>
/// <param name="After">The expiration relative to the command, in ticks, or zero for none.</param>
/// <param name="Until">The absolute expiration, in UTC ticks, or zero for none.</param>
/// <param name="Sliding">The sliding expiration, in ticks, or zero for none.</param>
internal readonly record struct EntryTtl(long After, long Until, long Sliding)
{
    /// <summary>Returns the expiration to store in the state, or null if the entry doesn't expire.</summary>
    internal MapExpiry? Begin(long now, long version)
    {
        if (this == default)
        {
            return null;
        }

        long until = Math.Min(
            After == 0 ? MapExpiry.Never : MapExpiry.Add(now, After),
            Until == 0 ? MapExpiry.Never : Until
        );
        long at = Sliding == 0 ? until : Math.Min(until, MapExpiry.Add(now, Sliding));
        return new MapExpiry(at, until, Sliding, version);
    }
}

/// <summary>The expiration of an entry.</summary>
/// <param name="At">The current expiration time, in UTC ticks of log time.</param>
/// <param name="Until">The absolute limit, which accesses can't extend.</param>
/// <param name="Sliding">The sliding expiration, or zero for none.</param>
/// <param name="Used">The version of the last command that set or refreshed the entry.</param>
internal sealed record MapExpiry(long At, long Until, long Sliding, long Used)
{
    internal const long Never = long.MaxValue;

    internal static long Add(long time, long span) => span > Never - time ? Never : time + span;

    /// <summary>
    /// Returns the expiration after an access <paramref name="age"/> ticks ago, or null if the access doesn't extend
    /// the expiration.
    /// </summary>
    internal MapExpiry? Refresh(long now, long age, long version)
    {
        long at = Math.Min(Until, Add(now - Math.Min(age, now), Sliding));
        return Sliding > 0 && at > At ? new MapExpiry(at, Until, Sliding, version) : null;
    }
}
