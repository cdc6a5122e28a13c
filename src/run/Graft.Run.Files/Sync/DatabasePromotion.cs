namespace Graft.Run.Files;

/// <summary>Turns an ordinary file into a database without a moment in which the tree lacks its contents.</summary>
internal static class DatabasePromotion
{
    /// <summary>Must succeed before the first pages of a database are compared with the replica or sent.</summary>
    /// <remarks>
    /// Rounds skip a promoted file, and would delete or overwrite the name that it had before a rename. So the file is
    /// first replicated as an ordinary one, which its first commit then replaces atomically. The supervisor keeps the
    /// application from changing the file meanwhile.
    /// </remarks>
    /// <returns>Null on success. Otherwise the reason for the failure, and the pages must be rejected.</returns>
    internal static async ValueTask<string?> CompleteAsync(
        IFileBarrier barrier,
        IFileHints hints,
        TreePath path,
        CancellationToken cancellation
    )
    {
        if (!Planted.PromotedBeforeSent && await barrier.WaitAsync(cancellation) is { } failure)
        {
            return failure;
        }

        // After the second barrier, no round changes the tree's entry at this path anymore.
        hints.Add(FileHint.Promoted, 0, path);
        return await barrier.WaitAsync(cancellation);
    }
}
