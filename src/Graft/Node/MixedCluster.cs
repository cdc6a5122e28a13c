namespace Graft;

/// <summary>A cluster that is being bootstrapped with some nodes of an older release.</summary>
/// <param name="Size">The number of nodes that were waiting, including the bootstrapping node.</param>
/// <param name="Format">The newest <see cref="BootstrapCoordinator.Format"/> that all of these nodes support.</param>
internal sealed record MixedCluster(int Size, int Format);
