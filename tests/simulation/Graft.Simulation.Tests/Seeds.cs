namespace Graft.Simulation.Tests;

/// <summary>Seeds that once failed, and the bugs they found. They are kept as regression tests.</summary>
/// <remarks>
/// After a change to the generator, a seed may no longer reproduce its bug, which is then covered by the corresponding
/// directed test or planted bug. The numbers are kept as a record.
/// </remarks>
internal static class Seeds
{
    internal static readonly (ulong Seed, string Found)[] ThatFailed =
    [
        (25, "witnesses alone held the tail of the log, and nobody could ever be elected"),
        (262, "the same, left behind by a leader that was being removed"),
        (190, "a node that became the only voter confirmed a read at index zero"),
        (716, "the invariant asked a late winner of an old election for what a newer term had committed"),
        (920, "the same"),
        (158, "a change of members made a quorum of nodes that had been silent"),
        (88, "a transfer that ended late because its leader slept"),
        (107, "a campaign that a leader ended within one batch of inputs, taken for a broken promise"),
        (74, "a snapshot that was durable before the term it was made in, and a node that never started again"),
        (1841, "a leader that spoke to an earlier life of a node in a higher term, and neither learned of the other"),
        (750, "a follower that stood against the leader whose lease it had just confirmed"),
        (21, "a healed part that was a quorum of the old configuration only"),
        (
            1091,
            "a leader being removed that restarted with an old commit index and didn't stand, and nobody else could"
        ),
        (804, "a read whose end waited for the conclusion of a batch"),
        (1427, "a late message from the leader's previous incarnation woke a follower, but not the leader"),
        (1930, "a new leader that was replicating 15,000 entries of earlier terms was taken for no leader"),
        (741, "the same, with a window of one entry on a lossy network"),
        (301078, "the same, where the leader's waits to resend lost messages added up to the limit"),
    ];

    /// <summary>Seeds of the SQLite layer, each with the simulated seconds needed to reach its failure.</summary>
    internal static readonly (ulong Seed, int Seconds, string Found)[] ThatFailedWithSqlite =
    [
        (7043, 18, "a read error during an integrity check was reported as corruption (see ReadErrorTests)"),
        (7003, 12, "the simulator rejected a state recovered between a VACUUM and the commit of its index"),
        (7021, 10, "after an unreported I/O error had ended the transaction, ALTER TABLE committed on its own"),
    ];
}
