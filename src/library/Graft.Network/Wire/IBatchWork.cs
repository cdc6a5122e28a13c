namespace Graft.Network;

/// <summary>Deferred work that later requests of the same event can join.</summary>
internal interface IBatchWork : ILongWork
{
    /// <summary>Whether the batch may still wait for more requests. Becomes false shortly after the first.</summary>
    bool MayWait { get; }
}
