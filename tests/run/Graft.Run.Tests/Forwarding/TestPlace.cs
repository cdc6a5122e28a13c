using Graft.Consensus;
using Graft.Network;

namespace Graft.Run.Tests;

/// <summary>A node's view of where the application runs, controlled by the test.</summary>
internal sealed class TestPlace : IDisposable
{
    internal static readonly NodeId Here = new(1);
    internal static readonly NodeId There = new(2);

    private volatile TaskCompletionSource? _asked;
    private volatile bool _isUp = true;
    private NodeId? _leader = Here;

    /// <param name="there">The other node's address, or null if there is none.</param>
    /// <param name="dialer">Connects to the other node.</param>
    internal TestPlace(NodeAddress? there = null, MachineDialer? dialer = null) =>
        Place = new AppLocator(
            Here,
            () => _leader,
            IsUp,
            node => ValueTask.FromResult(node == There ? there : null),
            dialer ?? new MachineDialer(new SocketNetwork(), static () => null),
            TimeProvider.System
        );

    internal AppLocator Place { get; }

    /// <summary>Marks the application as running or stopped on this machine.</summary>
    internal void SetUp(bool isUp)
    {
        _isUp = isUp;
        Place.Refresh();
    }

    /// <summary>Changes the leader without notifying this node, which notices later.</summary>
    internal void Elect(NodeId? leader) => _leader = leader;

    /// <summary>Completes the next time a new or waiting request checks whether the application is up.</summary>
    internal Task UntilSomebodyWaitsAsync() =>
        (_asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

    public void Dispose() => Place.Dispose();

    private bool IsUp()
    {
        _asked?.TrySetResult();
        return _isUp;
    }
}
