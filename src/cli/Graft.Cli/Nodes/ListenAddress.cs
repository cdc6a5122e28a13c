using System.Net;
using System.Net.Sockets;
using Graft.Network;

namespace Graft.Cli;

/// <summary>
/// Waits for a node's listen address to become available. During boot, the machine may not have the address yet, or may
/// be unable to resolve the host name.
/// </summary>
internal static class ListenAddress
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>Waits until this machine has the address, and prints each new reason for waiting.</summary>
    /// <exception cref="FailureException">The wait was interrupted.</exception>
    internal static Task WaitAsync(Invocation run, NodeAddress listen, CancellationToken cancellation) =>
        WaitAsync(run, listen, SocketNetwork.ResolveAsync, cancellation);

    /// <param name="run">The current invocation.</param>
    /// <param name="listen">The address.</param>
    /// <param name="resolve">Resolves the host name.</param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    /// <inheritdoc cref="WaitAsync(Invocation, NodeAddress, CancellationToken)"/>
    internal static async Task WaitAsync(
        Invocation run,
        NodeAddress listen,
        Func<string, CancellationToken, ValueTask<IPAddress>> resolve,
        CancellationToken cancellation
    )
    {
        string? lastReason = null;
        try
        {
            while (await ProbeAsync(listen, resolve, cancellation) is { } reason)
            {
                if (reason != lastReason)
                {
                    run.Inform($"waiting for {listen}: {reason}");
                    lastReason = reason;
                }

                await Task.Delay(Pause, run.Terminal.Time, cancellation);
            }
        }
        catch (OperationCanceledException)
        {
            throw new FailureException(new Failure(FailureCode.Interrupted, "interrupted before the node started"));
        }
    }

    // Binding to any free port shows whether this machine has the address. Other bind errors are left for the server to
    // report.
    private static async Task<string?> ProbeAsync(
        NodeAddress listen,
        Func<string, CancellationToken, ValueTask<IPAddress>> resolve,
        CancellationToken cancellation
    )
    {
        IPAddress? ip = null;
        try
        {
            ip = await resolve(listen.Host, cancellation);
            using var probe = new Socket(ip.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            probe.Bind(new IPEndPoint(ip, 0));
            return null;
        }
        catch (SocketException missing) when (missing.SocketErrorCode == SocketError.AddressNotAvailable)
        {
            return $"this machine doesn't have the address {ip} yet";
        }
        catch (SocketException unknown)
            when (unknown.SocketErrorCode
                    is SocketError.HostNotFound
                        or SocketError.TryAgain
                        or SocketError.NoData
                        or SocketError.NoRecovery
            )
        {
            return $"the name {listen.Host} doesn't resolve yet ({unknown.Message.TrimEnd('.')})";
        }
        catch (SocketException)
        {
            return null;
        }
    }
}
