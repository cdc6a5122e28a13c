namespace Graft.Pages;

/// <summary>The generations that the store owns: current, uncommitted and retired ones. Thread-safe.</summary>
internal sealed class GenerationSet : IDisposable
{
    private readonly Lock _gate = new();
    private readonly SortedList<ulong, Generation> _open = [];
    private readonly Queue<RetiredGeneration> _retired = new();
    private ulong _lastNumber;

    /// <summary>The size of all base files and hash files.</summary>
    internal long BaseBytes
    {
        get
        {
            lock (_gate)
            {
                return _open.Values.Sum(static generation => generation.BaseBytes);
            }
        }
    }

    /// <summary>The part of <see cref="BaseBytes"/> that belongs to retired generations.</summary>
    internal long RetiredBytes
    {
        get
        {
            lock (_gate)
            {
                return _retired.Sum(static retired => retired.Generation.BaseBytes);
            }
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            foreach (Generation generation in _open.Values)
            {
                generation.Dispose();
            }
        }
    }

    /// <summary>Returns a number that no file and no journal record uses.</summary>
    internal ulong NextNumber()
    {
        lock (_gate)
        {
            return ++_lastNumber;
        }
    }

    /// <summary>Keeps <see cref="NextNumber"/> from returning a number that the journal mentions.</summary>
    internal void Reserve(ulong number)
    {
        lock (_gate)
        {
            _lastNumber = Math.Max(_lastNumber, number);
        }
    }

    internal Generation? Find(ulong number)
    {
        lock (_gate)
        {
            return _open.GetValueOrDefault(number);
        }
    }

    internal Generation[] List()
    {
        lock (_gate)
        {
            return [.. _open.Values];
        }
    }

    internal void Add(Generation generation)
    {
        lock (_gate)
        {
            _open.Add(generation.Number, generation);
        }
    }

    internal void Remove(Generation generation)
    {
        lock (_gate)
        {
            _open.Remove(generation.Number);
        }
    }

    internal void Retire(RetiredGeneration retired)
    {
        lock (_gate)
        {
            _retired.Enqueue(retired);
        }
    }

    /// <summary>Returns the first version without the oldest retired generation, or null if none is retired.</summary>
    internal long? FindOldestRetirement()
    {
        lock (_gate)
        {
            return _retired.TryPeek(out RetiredGeneration? next) ? next.Version : null;
        }
    }

    /// <summary>Returns a retired generation that no version from the given one on contains, or null.</summary>
    internal RetiredGeneration? TakeRetired(long oldestVersion)
    {
        lock (_gate)
        {
            return _retired.TryPeek(out RetiredGeneration? next) && next.Version <= oldestVersion
                ? _retired.Dequeue()
                : null;
        }
    }
}
