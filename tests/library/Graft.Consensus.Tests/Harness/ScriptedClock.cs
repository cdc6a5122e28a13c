namespace Graft.Consensus.Tests;

/// <summary>
/// A node's clock. It follows the lab's time, but can be set, run at a different rate, or be stopped.
/// </summary>
internal sealed class ScriptedClock
{
    private Instant _worldAt;
    private Instant _localAt;
    private int _perMille = 1000;

    internal Instant Read(Instant world) => _localAt + new TimeSpan((world - _worldAt).Ticks * _perMille / 1000);

    /// <summary>Returns the lab time at which this clock will read <paramref name="local"/>.</summary>
    internal Instant When(Instant local)
    {
        if (local == Instant.Never || _perMille == 0)
        {
            return Instant.Never;
        }

        long ahead = Math.Max(0, (local - _localAt).Ticks);
        return _worldAt + new TimeSpan(((ahead * 1000) + _perMille - 1) / _perMille);
    }

    /// <summary>
    /// Sets the clock's rate to <paramref name="perMille"/> thousandths of the lab's rate. 0 stops the clock.
    /// </summary>
    internal void SetRate(int perMille, Instant world)
    {
        (_localAt, _worldAt) = (Read(world), world);
        _perMille = perMille;
    }

    /// <summary>Sets the current reading to <paramref name="local"/>.</summary>
    internal void Set(Instant local, Instant world) => (_localAt, _worldAt) = (local, world);
}
