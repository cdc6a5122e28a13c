using System.Runtime.InteropServices;
using Graft.Network;

namespace Graft.Client;

/// <summary>
/// A client's external dependencies: network, clock and random seed. They are real in production and simulated in
/// tests.
/// </summary>
public sealed record ClientSeams
{
    /// <summary>Gets the network transport.</summary>
    public required INetwork Network { get; init; }

    /// <summary>Gets the clock for all timeouts and delays.</summary>
    public required TimeProvider Time { get; init; }

    /// <summary>Gets the random seed for the jitter between attempts.</summary>
    public required ulong Seed { get; init; }

    /// <summary>Creates the production dependencies: real sockets, the system clock and a random seed.</summary>
    /// <param name="sockets">Socket options for TLS. Plain TCP is used if omitted.</param>
    public static ClientSeams OfMachine(SocketNetworkOptions? sockets = null) =>
        new()
        {
            Network = new SocketNetwork(sockets),
#pragma warning disable RS0030 // The only place that uses the real clock and randomness.
            Time = TimeProvider.System,
            Seed = SeedFrom(Guid.NewGuid()),
#pragma warning restore RS0030
        };

    // Derives a random seed from a Guid, which is random except for a few fixed bits. Those bits are at different
    // positions in the two halves, so XOR makes every bit random. RandomNumberGenerator would load OpenSSL, which is
    // too slow for short-lived commands.
    private static ulong SeedFrom(Guid guid)
    {
        ReadOnlySpan<ulong> halves = MemoryMarshal.Cast<byte, ulong>(guid.ToByteArray());
        return halves[0] ^ halves[1];
    }
}
