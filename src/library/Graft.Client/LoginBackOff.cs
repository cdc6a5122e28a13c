using Graft.Consensus;
using Graft.Network;

namespace Graft.Client;

/// <summary>
/// The delays after a rejected login. They are longer than for other failures, because a node that sees many failed
/// logins also throttles the correct ones from that address.
/// </summary>
internal static class LoginBackOff
{
    internal static BackOff Create(SeededRandom random) =>
        new(TimeSpan.FromMilliseconds(250), TimeSpan.FromSeconds(5), random);
}
