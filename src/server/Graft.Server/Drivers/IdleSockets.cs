namespace Graft.Server;

/// <summary>
/// Counts a node's driver sockets that have no request in progress. The web server regards each of them as a request.
/// </summary>
internal sealed class IdleSockets
{
    private int _count;

    internal int Count => Volatile.Read(ref _count);

    internal void Add(int change) => Interlocked.Add(ref _count, change);
}
