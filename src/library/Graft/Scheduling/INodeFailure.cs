using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>Receives a node's unexpected failures.</summary>
internal interface INodeFailure
{
    /// <summary>
    /// Fails the node permanently. All of its groups are then stopped, and the node stops communicating.
    /// </summary>
    /// <returns>Always true, meaning that the exception has been handled.</returns>
    bool Report(object where, Exception bug);

    /// <summary>Reports that the log has failed, which also fails the node.</summary>
    void ReportStorage(StorageFailedException failure);

    /// <summary>Reports a message for the node's operator.</summary>
    void ReportNotice(GroupId group, string text);

    /// <summary>
    /// Reports that the group has stopped applying entries on this node, for example because the state machine threw an
    /// exception or its state diverged.
    /// </summary>
    void ReportHalted(ApplyHaltedException why);

    /// <summary>Reports that the nodes' states have diverged.</summary>
    void ReportDivergence(GroupId group, string what);

    /// <summary>Reports that entries which were durable can no longer be read.</summary>
    void ReportDamage(GroupId group, LogIndex first, LogIndex last);
}
