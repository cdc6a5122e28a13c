namespace Graft.Swarm;

/// <summary>The result of one seed, in any layer.</summary>
/// <param name="Seed">The seed.</param>
/// <param name="Options">The randomly chosen options, on one line.</param>
/// <param name="Digest">A digest of the run; equal for equal runs.</param>
/// <param name="Failure">The violation, or null.</param>
/// <param name="Where">The location of the failure in the code. A traced run may give more detail.</param>
/// <param name="Count">
/// Adds the seed to its layer's totals. Called by one thread at a time, and not called for a repeated run.
/// </param>
internal sealed record SeedOutcome(
    ulong Seed,
    string Options,
    ulong Digest,
    string? Failure,
    string? Where,
    Action Count
);
