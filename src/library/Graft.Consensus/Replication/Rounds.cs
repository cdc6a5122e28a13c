namespace Graft.Consensus;

/// <summary>Numbers the leader's heartbeat rounds and records their start times.</summary>
/// <remarks>
/// A reply to a round proves that the member still followed this leader after the round started. Numbers are never
/// reused, so a reply can't confirm a read that began after the round (the cause of the stale reads in etcd#20418). The
/// start time is the time of <em>sending</em>: a lease measured from the reply would outlast the follower's promise by
/// the reply's latency.
/// </remarks>
internal sealed class Rounds
{
    private const int SamplesPerHorizon = 16;

    private readonly Instant[] _startedAt = new Instant[64];

    // Reads can start more rounds in one round trip than _startedAt holds. These sampled start times cover the Horizon
    // at any rate.
    private readonly (ulong Round, Instant At)[] _samples = new (ulong, Instant)[SamplesPerHorizon + 1];
    private int _newestSample;

    /// <summary>How far into the past <see cref="StartedNoEarlierThan"/> must be able to look.</summary>
    internal TimeSpan Horizon { get; init; }

    internal ulong Current { get; private set; }

    internal ulong Start(Instant now)
    {
        Current++;
        _startedAt[Current % (ulong)_startedAt.Length] = now;
        if (Current == 1 || (now - _samples[_newestSample].At).Ticks >= Horizon.Ticks / SamplesPerHorizon)
        {
            _newestSample = (_newestSample + 1) % _samples.Length;
            _samples[_newestSample] = (Current, now);
        }

        return Current;
    }

    /// <summary>A lower bound for when <paramref name="round"/> began; exact if the round is recent.</summary>
    internal Instant StartedNoEarlierThan(ulong round)
    {
        Instant bound = StartedAt(round);
        if (bound == Instant.DistantPast)
        {
            foreach ((ulong sampled, Instant at) in _samples)
            {
                bound = sampled > 0 && sampled <= round ? Instant.Later(bound, at) : bound;
            }
        }

        return bound;
    }

    /// <summary>
    /// Returns when <paramref name="round"/> started, or the distant past if the round is too old to be recorded.
    /// </summary>
    internal Instant StartedAt(ulong round) =>
        round == 0 || Current - round >= (ulong)_startedAt.Length
            ? Instant.DistantPast
            : _startedAt[round % (ulong)_startedAt.Length];
}
