namespace Graft.Chaos;

/// <summary>Collects violations of the cluster's guarantees. Thread-safe.</summary>
internal sealed class Findings(Timeline timeline)
{
    private readonly Lock _gate = new();
    private readonly List<string> _all = [];

    internal int Count
    {
        get
        {
            lock (_gate)
            {
                return _all.Count;
            }
        }
    }

    internal void Add(string violation)
    {
        lock (_gate)
        {
            if (_all.Contains(violation))
            {
                return;
            }

            _all.Add(violation);
        }

        timeline.Add($"VIOLATION {violation}");
        Console.WriteLine($"  VIOLATION: {violation}");
    }
}
