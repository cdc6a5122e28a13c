using System.Buffers;
using System.Collections.Frozen;
using System.Globalization;
using System.IO.Pipelines;
using Graft.Network;
using Graft.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace Graft.Programs;

/// <summary>
/// Tunnels connections from other machines, which arrive at the node's own port, to the local application.
/// </summary>
/// <param name="locator">Determines whether the application runs here.</param>
/// <param name="ports">The application's ports that other machines may reach.</param>
internal sealed class AppTunnelEndpoint(AppLocator locator, FrozenSet<int> ports)
{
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

        var target = new AppTarget(port, exchange.Parameters.Find(MachineDialer.WaitForFiles) is "true");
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

        bool isFramed = exchange.Request.Headers.ContainsKey(MachineDialer.FramedOutput);
        if (isFramed)
        {
            exchange.Response.Headers[MachineDialer.FramedOutput] = "true";
        }

        Stream upgraded = await upgrade.UpgradeAsync();
        await using Stream caller = isFramed ? new ChunkedStream(upgraded) : upgraded;
        try
        {
            await JoinAsync(caller, program, exchange.Aborted);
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
        using var finished = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        Task sending = ForwardInputAsync();
        try
        {
            await program.CopyToAsync(caller, finished.Token);
            if (caller is ChunkedStream framed)
            {
                await framed.EndAsync();
            }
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
                await CopyChunksAsync(PipeReader.Create(caller), program, finished.Token);
            }
            catch (Exception exception)
                when (exception is IOException or ObjectDisposedException or OperationCanceledException)
            {
                // The caller or the application has disconnected, or the response is complete. Remaining data is not
                // needed.
                program.Abort();
            }
        }
    }

    private static async Task CopyChunksAsync(PipeReader chunks, ProgramStream program, CancellationToken cancellation)
    {
        long left = 0;
        while (true)
        {
            ReadResult read = await chunks.ReadAsync(cancellation);
            ReadOnlySequence<byte> buffer = read.Buffer;
            while (buffer.Length >= (left > 0 ? 1 : ChunkedStream.HeadBytes))
            {
                if (left == 0)
                {
                    left = ReadHead(buffer);
                    buffer = buffer.Slice(ChunkedStream.HeadBytes);
                    if (left == 0)
                    {
                        // End of input. Keep reading only to detect that the caller disconnects.
                        await program.EndAsync();
                        continue;
                    }
                }

                ReadOnlySequence<byte> part = buffer.Slice(0, Math.Min(left, buffer.Length));
                foreach (ReadOnlyMemory<byte> segment in part)
                {
                    await program.WriteAsync(segment, cancellation);
                }

                left -= part.Length;
                buffer = buffer.Slice(part.End);
            }

            chunks.AdvanceTo(buffer.Start, buffer.End);
            if (read.IsCompleted)
            {
                throw new IOException("The client disconnected.");
            }
        }
    }

    private static uint ReadHead(ReadOnlySequence<byte> buffer)
    {
        var reader = new SequenceReader<byte>(buffer);
        return reader.TryReadLittleEndian(out int length) ? (uint)length : 0;
    }
}
