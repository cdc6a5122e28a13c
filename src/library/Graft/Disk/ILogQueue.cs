using Graft.Storage;

namespace Graft;

/// <summary>Queues writes for the node's log. Each group's writes become durable in submission order.</summary>
internal interface ILogQueue : IDisposable
{
    /// <summary>The number of fsyncs performed for writes.</summary>
    long Flushes { get; }

    void Submit(LogWrite write, ILogCompletion completion);
}
