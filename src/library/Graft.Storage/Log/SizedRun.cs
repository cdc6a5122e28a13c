using Graft.Consensus;

namespace Graft.Storage;

/// <summary>A range of consecutive entries and their mean size.</summary>
/// <param name="First">The first index.</param>
/// <param name="Last">The last index.</param>
/// <param name="MeanBytes">The mean entry size, in bytes.</param>
public readonly record struct SizedRun(LogIndex First, LogIndex Last, double MeanBytes);
