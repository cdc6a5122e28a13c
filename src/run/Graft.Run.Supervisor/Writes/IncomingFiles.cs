namespace Graft.Run.Supervisor;

/// <summary>
/// Holds a rename or link that brings a large file into a replicated directory until the node has staged the file's
/// contents. Otherwise the next commit of any thread would wait for the whole file.
/// </summary>
/// <param name="roots">The replicated directories.</param>
/// <param name="node">The connection to the node.</param>
internal sealed class IncomingFiles(RunRoots roots, NodeSocket node)
{
    private readonly Dictionary<ulong, Notification> _waiting = [];
    private readonly HashSet<ulong> _staged = [];
    private readonly byte[] _treePath = new byte[2 * CallerPath.LengthMax];

    /// <summary>Returns true if the call must wait for <see cref="TryRelease"/>.</summary>
    internal bool TryHold(in Notification call, CallerPath from, CallerPath to, bool isLink)
    {
        // The tree stores each hard link as a copy. Across file systems the call fails, and the caller then copies.
        if (
            _staged.Remove(call.Id)
            || from is not { Real.IsEmpty: false, Status: { Kind: FileKind.Regular, Length: > WritePacer.WindowMin } }
            || (!isLink && roots.IsReplicated(from.Real))
            || !roots.TryGetTreePath(to.Real, _treePath, out int length)
            || DatabasePath.Examine(to.Real[..to.Real.LastIndexOf((byte)'/')]).Identity.Device
                != from.Status.Identity.Device
        )
        {
            return false;
        }

        ulong number = node.TakeNumber();
        node.Post(
            new MessageHeader(0, (byte)SupervisorMessage.Stage, 0, 0, number),
            [.. _treePath.AsSpan(0, length), 0, .. from.Real]
        );
        _waiting[number] = call;
        return true;
    }

    /// <summary>Returns the call that was waiting for a decision, if any.</summary>
    internal bool TryRelease(ulong number, out Notification call) =>
        _waiting.Remove(number, out call) && _staged.Add(call.Id);
}
