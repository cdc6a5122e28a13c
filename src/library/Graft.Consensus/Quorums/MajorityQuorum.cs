namespace Graft.Consensus;

/// <summary>A majority of a set of voters. Any two majorities share a voter (thesis §3.3).</summary>
/// <remarks>
/// The set includes the leader. Another Raft library left the leader out and computed a quorum of two for four voters,
/// so two disjoint halves of a cluster could each commit. An empty set is always satisfied (<see cref="JointQuorum"/>).
/// </remarks>
public readonly record struct MajorityQuorum
{
    /// <summary>Creates the quorum for a number of voters.</summary>
    /// <param name="voters">Must not be negative.</param>
    public MajorityQuorum(int voters)
    {
        Invariant.Check(voters >= 0);
        Voters = voters;
    }

    /// <summary>The number of voters.</summary>
    public int Voters { get; }

    /// <summary>The size of a majority: floor(n/2) + 1, or zero for the empty set.</summary>
    public int Size => Voters == 0 ? 0 : (Voters / 2) + 1;

    /// <summary>The number of voters that can fail without losing the quorum.</summary>
    public int Tolerance => Voters - Size;

    /// <summary>Returns the largest value that a majority of the voters has reached.</summary>
    /// <param name="reached">One value per voter. The span is sorted in place.</param>
    public ulong Reached(Span<ulong> reached)
    {
        Invariant.Check(reached.Length == Voters, reached.Length, Voters);
        if (reached.Length == 0)
        {
            return ulong.MaxValue;
        }

        Sort(reached);
        return reached[Voters - Size];
    }

    /// <summary>Returns the outcome of a vote. A vote of the empty set is always won.</summary>
    /// <param name="granted">The number of votes granted.</param>
    /// <param name="refused">The number of rejections. The sum of both must not exceed the number of voters.</param>
    public QuorumOutcome Outcome(int granted, int refused)
    {
        Invariant.Check(granted + refused <= Voters, granted, refused);
        return granted >= Size ? QuorumOutcome.Won
            : refused > Tolerance ? QuorumOutcome.Lost
            : QuorumOutcome.Pending;
    }

    // Sorts ascending. Insertion sort is fastest for the few voters that clusters have.
    private static void Sort(Span<ulong> values)
    {
        if (values.Length > 16)
        {
            values.Sort();
            return;
        }

        for (int sorted = 1; sorted < values.Length; sorted++)
        {
            ulong value = values[sorted];
            int position = sorted;
            while (position > 0 && values[position - 1] > value)
            {
                values[position] = values[position - 1];
                position--;
            }

            values[position] = value;
        }
    }
}

/// <summary>The outcome of a vote.</summary>
public enum QuorumOutcome
{
    /// <summary>Neither side has a majority yet.</summary>
    Pending,

    /// <summary>A majority has granted its vote.</summary>
    Won,

    /// <summary>A majority can no longer be reached.</summary>
    Lost,
}
