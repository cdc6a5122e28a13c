using System.Net.Sockets;
using Microsoft.Extensions.Logging;

namespace Graft.Programs;

/// <summary>A local port that proxies clients to the application, wherever in the cluster it runs.</summary>
/// <remarks>
/// Dispose it before the application locator. While the application is moving, clients wait and are then served at its
/// new location.
/// </remarks>
internal sealed class AppProxy : IAsyncDisposable
{
    /// <summary>How long a client waits for an application that is starting.</summary>
    internal static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(30);

    internal const string WaitMaxText = "30 seconds";

    private readonly IAsyncDisposable _door;

    private AppProxy(IAsyncDisposable door, int port) => (_door, Port) = (door, port);

    /// <summary>The listen port: the one in the rule, or the one that the OS chose.</summary>
    internal int Port { get; }

    /// <summary>Starts listening.</summary>
    /// <param name="rule">The listen address and the application's port.</param>
    /// <param name="mode">How the application learns the client's address.</param>
    /// <param name="proxies">The proxies whose forwarding headers are trusted, in HTTP mode.</param>
    /// <param name="place">Locates the application.</param>
    /// <param name="logger">The logger for errors, or null.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <exception cref="IOException">The port is in use, or the address does not belong to this machine.</exception>
    internal static Task<AppProxy> OpenAsync(
        ListenRule rule,
        ForwardMode mode,
        TrustedProxies proxies,
        IAppLocator place,
        ILogger? logger,
        CancellationToken cancellation
    ) => OpenAsync(rule, mode, proxies, place, logger, TimeProvider.System, cancellation);

    /// <summary>Starts listening, using the given clock.</summary>
    internal static async Task<AppProxy> OpenAsync(
        ListenRule rule,
        ForwardMode mode,
        TrustedProxies proxies,
        IAppLocator place,
        ILogger? logger,
        TimeProvider time,
        CancellationToken cancellation
    )
    {
        var log = new ProxyLog(logger, rule, time);
        try
        {
            return mode == ForwardMode.Http
                ? await OpenHttpAsync(rule, proxies, place, log, time, cancellation)
                : OpenBytes(rule, mode, place, log, time);
        }
        catch (Exception failure) when (failure is SocketException or IOException)
        {
            throw new IOException($"Can't listen for {rule}: {failure.GetBaseException().Message}", failure);
        }
    }

    /// <summary>Stops accepting clients and waits briefly for in-flight requests.</summary>
    public ValueTask DisposeAsync() => _door.DisposeAsync();

    /// <exception cref="ProgramAbsentException">The application could not be reached in time.</exception>
    internal static async ValueTask<ProgramStream> ConnectAsync(
        IAppLocator place,
        int port,
        TimeProvider time,
        CancellationToken cancellation
    )
    {
        using var late = new CancellationTokenSource(WaitMax, time);
        using var given = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancellation);
        try
        {
            return await place.ConnectAsync(port, given.Token);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new ProgramAbsentException(place.LastError);
        }
    }

    private static async Task<AppProxy> OpenHttpAsync(
        ListenRule rule,
        TrustedProxies proxies,
        IAppLocator place,
        ProxyLog log,
        TimeProvider time,
        CancellationToken cancellation
    )
    {
        var door = new HttpProxy(rule, proxies, place, log, time);
        try
        {
            await door.StartAsync(cancellation);
            return new AppProxy(door, door.Port);
        }
        catch
        {
            await door.DisposeAsync();
            throw;
        }
    }

    private static AppProxy OpenBytes(
        ListenRule rule,
        ForwardMode mode,
        IAppLocator place,
        ProxyLog log,
        TimeProvider time
    )
    {
        if (mode == ForwardMode.Bytes)
        {
            log.ClientAddressHidden();
        }

        var door = new TcpProxy(rule, namesCallers: mode == ForwardMode.Proxy, place, log, time);
        door.Start();
        return new AppProxy(door, door.Port);
    }
}
