using System.Collections.Frozen;
using System.Globalization;
using Graft.Network;
using Graft.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace Graft.Run;

/// <summary>
/// Tunnels connections from other machines, which arrive at the node's own port, to the local application.
/// </summary>
/// <param name="locator">Determines whether the application runs here.</param>
/// <param name="ports">The application's ports that other machines may reach.</param>
internal sealed class AppTunnelEndpoint(AppLocator locator, FrozenSet<int> ports)
{
    // Smaller than the default, because an idle tunnel keeps its buffer.
    private const int InputBufferBytes = 16 << 10;

    /// <summary>Upgrades the connection with status 101 and tunnels the traffic to the application.</summary>
    internal async Task ServeAsync(RequestContext exchange)
    {
        if (exchange.Caller.Login is { Kind: not LoginKind.Secret })
        {
            throw new RequestRefusedException(
                StatusCodes.Status403Forbidden,
                "this endpoint is only for nodes that authenticate with the cluster secret"
            );
        }

        if (
            !int.TryParse(
                exchange.Parameters.Find("port"),
                NumberStyles.None,
                CultureInfo.InvariantCulture,
                out int port
            ) || !ports.Contains(port)
        )
        {
            throw new RequestRefusedException(
                StatusCodes.Status404NotFound,
                "port must be an application port that is also configured with --listen on this machine"
            );
        }

        if (
            exchange.Http.Features.Get<IHttpUpgradeFeature>() is not { IsUpgradableRequest: true } upgrade
            || exchange.Request.Headers.Upgrade != MachineDialer.Protocol
        )
        {
            exchange.Response.Headers.Upgrade = MachineDialer.Protocol;
            throw new RequestRefusedException(
                StatusCodes.Status426UpgradeRequired,
                $"the request must have the header Upgrade: {MachineDialer.Protocol}"
            );
        }

        var target = new AppTarget(port, exchange.Parameters.Has(MachineDialer.WaitForFiles));
        await using ProgramStream? program = await locator.ConnectHereAsync(target, exchange.Aborted);
        if (program is null)
        {
            throw new RequestRefusedException(
                StatusCodes.Status409Conflict,
                "the application is not assigned to this machine"
            );
        }

        exchange.Response.Headers.Upgrade = MachineDialer.Protocol;
        if (exchange.Http.Features.Get<IHttpMinResponseDataRateFeature>() is { } rate)
        {
            // The client at the other end may read arbitrarily slowly.
            rate.MinDataRate = null;
        }

        exchange.Response.Headers[MachineDialer.FramedOutput] = "true";
        Stream upgraded = await upgrade.UpgradeAsync();
        try
        {
            await JoinAsync(upgraded, program, exchange.Aborted);
        }
        catch (Exception exception)
            when (exception is IOException or ObjectDisposedException or OperationCanceledException)
        {
            // Abort, because a clean close would look like a complete response from the application.
            exchange.Http.Abort();
        }
    }

    // Copies in both directions until the application's output ends.
    private static async Task JoinAsync(Stream caller, ProgramStream program, CancellationToken aborted)
    {
        await using var chunks = new ChunkedStream(caller);
        using var finished = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        Task sending = ForwardInputAsync();
        try
        {
            await program.CopyToAsync(chunks, finished.Token);
            await chunks.EndAsync();
        }
        finally
        {
            await finished.CancelAsync();
            await sending;
        }

        async Task ForwardInputAsync()
        {
            try
            {
                await chunks.CopyToAsync(program, InputBufferBytes, finished.Token);
                await program.EndAsync();

                // Keep reading only to detect that the caller disconnects.
                await caller.CopyToAsync(Stream.Null, finished.Token);
            }
            catch (Exception exception)
                when (exception is IOException or ObjectDisposedException or OperationCanceledException)
            {
                // The caller or the application has disconnected, or the response is complete. Remaining data is not
                // needed.
            }

            program.Abort();
        }
    }
}
