using System.Net.Sockets;
using Graft.Testing;

namespace Graft.Run.Supervisor.Tests;

internal static class Listeners
{
    // Socket.Poll accepts at most 35 minutes, which is less than the hang limit of the long tier.
    internal static bool WaitForConnection(this Socket listener) =>
        listener.Poll((int)Math.Min(HangLimit.Duration.TotalMicroseconds, int.MaxValue), SelectMode.SelectRead);
}
