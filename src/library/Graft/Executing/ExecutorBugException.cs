namespace Graft;

/// <summary>
/// An executor failed while it produced the parts of a valid command's effects. The leader logs the message as the
/// command's result, because no <see cref="RejectReason"/> describes that failure and a retry would repeat it.
/// </summary>
internal sealed class ExecutorBugException(string message) : RejectedException(RejectReason.Malformed, message);
