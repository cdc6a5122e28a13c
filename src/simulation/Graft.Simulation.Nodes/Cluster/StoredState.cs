using System.Collections.Immutable;
using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>
/// The on-disk state of a node's state machine: a list of commits, which a power loss can discard starting with the
/// newest.
/// </summary>
/// <param name="random">Decides which commits survive.</param>
internal sealed class StoredState(SeededRandom random)
{
    private static readonly Content Nothing = new(
        0,
        LogIndex.Zero,
        ImmutableSortedDictionary.Create<string, byte[]>(StringComparer.Ordinal)
    );

    // The first commit is durable. A state is always a prefix of the command history, so a length identifies the state.
    private readonly List<Content> _commits = [Nothing];

    internal Content Last => _commits[^1];

    internal LogIndex Durable => _commits[0].Applied;

    /// <summary>
    /// A countdown of commits and checkpoints. The call that reaches zero fails. Zero if no failure is scheduled.
    /// </summary>
    internal int CallsUntilError { get; set; }

    /// <summary>Whether the state is corrupted, which the next commit, checkpoint or restart detects.</summary>
    internal bool IsCorrupted { get; set; }

    /// <summary>Whether a call has thrown since the last restart.</summary>
    internal bool HasFailed { get; private set; }

    /// <summary>Whether the call that threw also discarded the state.</summary>
    internal bool IsGivenUp { get; private set; }

    /// <summary>Handles the start of a new process, which discards a corrupted state.</summary>
    internal void Restart()
    {
        (HasFailed, IsGivenUp) = (false, false);
        if (IsCorrupted)
        {
            Discard();
        }
    }

    /// <summary>Returns an independent copy that contains the last commit.</summary>
    internal StoredState Copy(SeededRandom draws)
    {
        var copy = new StoredState(draws);
        copy._commits[0] = Last;
        return copy;
    }

    internal void Commit(int length, StateCommit commit)
    {
        ThrowIfFaulty();
        ImmutableSortedDictionary<string, byte[]>.Builder rows = (
            commit.ReplacesRows ? Nothing : Last
        ).Rows.ToBuilder();
        foreach (StateRow row in commit.Rows)
        {
            string key = Convert.ToHexString(row.Key.Span);
            if (row.Value is { } value)
            {
                rows[key] = value.ToArray();
            }
            else
            {
                rows.Remove(key);
            }
        }

        _commits.Add(new Content(length, commit.Applied.Index, rows.ToImmutable()));
        if (random.Chance(20))
        {
            // Simulate background writeback by the operating system.
            Flush();
        }
    }

    internal void Checkpoint()
    {
        ThrowIfFaulty();
        Flush();
    }

    private void ThrowIfFaulty()
    {
        if (IsCorrupted)
        {
            Discard();
            (HasFailed, IsGivenUp) = (true, true);
            throw new InvalidDataException("The stored state is corrupt and has been discarded.");
        }

        if (CallsUntilError > 0 && --CallsUntilError == 0)
        {
            HasFailed = true;
            throw new IOException("I/O error on the disk that stores the state.");
        }
    }

    private void Discard()
    {
        _commits.Clear();
        _commits.Add(Nothing);
        IsCorrupted = false;
    }

    private void Flush()
    {
        if (random.Chance(800))
        {
            _commits.RemoveRange(0, _commits.Count - 1);
        }
    }

    internal void LosePower()
    {
        int kept = random.Next(1, _commits.Count);
        _commits.RemoveRange(kept, _commits.Count - kept);
        _commits.RemoveRange(0, kept - 1);
    }

    /// <summary>A commit.</summary>
    /// <param name="Length">The length of the list.</param>
    /// <param name="Applied">The last log entry included.</param>
    /// <param name="Rows">The node's own state rows.</param>
    internal sealed record Content(int Length, LogIndex Applied, ImmutableSortedDictionary<string, byte[]> Rows);
}
