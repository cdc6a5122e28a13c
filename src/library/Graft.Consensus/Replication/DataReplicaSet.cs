namespace Graft.Consensus;

/// <summary>
/// Tracks the voters that store full entries, for the incoming or the outgoing half of a configuration.
/// </summary>
/// <remarks>
/// A witness can't become leader, and won't vote for a candidate whose log is shorter than its own. Every possible
/// surviving majority must therefore include a voter with the payloads of the witness's entries, which takes one more
/// full copy than the number of tolerated failures.
/// </remarks>
internal sealed class DataReplicaSet
{
    internal static readonly DataReplicaSet None = new([]);

    private readonly Progress[] _members;
    private readonly bool _isEmpty;
    private readonly int _wanted;

    /// <param name="voters">
    /// All voters of this half, including witnesses. Empty for the outgoing half unless a change is in progress.
    /// </param>
    internal DataReplicaSet(Progress[] voters)
    {
        _members = Array.FindAll(voters, static voter => !voter.IsWitness);
        _isEmpty = voters.Length == 0;

        // With a witness, require at least two copies, so that a single copy is reported even where there is only one
        // full member.
        int least = _members.Length < voters.Length ? 2 : 1;
        _wanted = Math.Max(least, new MajorityQuorum(voters.Length).Tolerance + 1);
    }

    /// <summary>The highest index that enough full members have stored durably.</summary>
    internal LogIndex Stored => Reached(static member => member.Match);

    /// <summary>
    /// Returns the highest index that a witness may receive: the index stored by enough full members or, if too few
    /// keep up, by all those that do.
    /// </summary>
    internal LogIndex Sendable(Instant now, TimeSpan electionTimeout)
    {
        int present = 0;
        var common = new LogIndex(ulong.MaxValue);
        foreach (Progress member in _members)
        {
            if (member.Pace.IsKeepingUp(now, electionTimeout))
            {
                present++;
                common = LogIndex.Min(common, member.Match);
            }
        }

        return present > 0 && present < _wanted ? LogIndex.Max(Stored, common) : Stored;
    }

    /// <summary>
    /// Finds the under-replicated entries up to <paramref name="end"/>, or returns null if there are none.
    /// </summary>
    internal CopyShortage? FindShortage(LogIndex end)
    {
        LogIndex stored = Reached(static member => member.Held);
        if (stored >= end)
        {
            return null;
        }

        int copies = 0;
        foreach (Progress member in _members)
        {
            copies += member.Held >= end ? 1 : 0;
        }

        // The leader always has a copy.
        return new CopyShortage(stored, Math.Max(1, copies), _wanted);
    }

    private LogIndex Reached(Func<Progress, LogIndex> read)
    {
        if (_isEmpty || _members.Length < _wanted)
        {
            return _isEmpty ? new LogIndex(ulong.MaxValue) : LogIndex.Zero;
        }

        Span<ulong> reached = stackalloc ulong[_members.Length];
        for (int i = 0; i < reached.Length; i++)
        {
            reached[i] = read(_members[i]).Value;
        }

        reached.Sort();
        return new LogIndex(reached[^_wanted]);
    }
}
