namespace Graft.LibraryBench;

/// <summary>A node's place in a cluster on loopback.</summary>
/// <param name="Index">The node's index in <paramref name="Ports"/>.</param>
/// <param name="Directory">The data directory, which exists and is empty.</param>
/// <param name="Ports">The ports of all nodes.</param>
internal sealed record NodeSetup(int Index, string Directory, IReadOnlyList<int> Ports)
{
    internal const string Host = "127.0.0.1";

    internal int Port => Ports[Index];

    internal static string AddressOf(int port) => FormattableString.Invariant($"{Host}:{port}");
}
