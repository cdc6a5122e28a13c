namespace Graft.Sqlite;

/// <summary>
/// A command that deletes the oldest row changes before they expire, because the database is running out of disk space
/// (docs/internals/row-changes.md, R11).
/// </summary>
/// <param name="NeededBytes">The space that a write lacks. If that much can't be freed, nothing is deleted.</param>
/// <param name="SpareBytes">The space to free for later writes, out of at most half of the remaining changes.</param>
internal readonly record struct ChangeTrim(long NeededBytes, long SpareBytes)
{
    /// <summary>Returns the webhook that needs the oldest changes, or null if no webhook needs any.</summary>
    /// <param name="webhooks">All webhooks.</param>
    /// <param name="oldest">The lowest position from which a stream can continue.</param>
    internal static Webhook? FindSlowest(IEnumerable<Webhook> webhooks, long oldest) =>
        webhooks.Where(each => CanContinue(each.Progress, oldest)).MinBy(static each => each.Progress.Position);

    /// <exception cref="SqlFormatException">The body is malformed.</exception>
    internal static ChangeTrim Read(ReadOnlyMemory<byte> body)
    {
        var reader = new SqlByteReader(body);
        long needed = reader.ReadNumber("a size", 0, DiskBudget.Unlimited);
        long spare = reader.ReadNumber("a size", 0, DiskBudget.Unlimited);
        reader.ExpectEnd();
        return new ChangeTrim(needed, spare);
    }

    internal byte[] Encode()
    {
        using var writer = new SqlByteWriter();
        writer.Write(SqlFormat.Version);
        writer.Write((byte)SqlCommandKind.ExpireChanges);
        writer.WriteNumber(NeededBytes);
        writer.WriteNumber(SpareBytes);
        return writer.Written.ToArray();
    }

    // An active webhook may be ahead of its stored position, so only a suspended or failing one is known to be lost.
    private static bool CanContinue(WebhookProgress progress, long oldest)
    {
        long stuckAt = progress.IsSuspended ? progress.Position : progress.FailedPosition;
        return progress.NeedsCopy ? !progress.IsSuspended : stuckAt == 0 || stuckAt >= oldest;
    }
}
