using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Stores the webhooks as internal settings in the database. Like accounts, webhooks are included in snapshots, but not
/// in backups, dumps or loaded files. The properties are thread-safe.
/// </summary>
internal sealed class WebhookStore
{
    private const int CountMax = 32;
    private const string Prefix = "webhook ";
    private const string AllRows = $"FROM _graft_setting WHERE name GLOB '{Prefix}*'";

    private IReadOnlyList<Webhook> _current = [];
    private TaskCompletionSource _next = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The committed webhooks, ordered by name.</summary>
    internal IReadOnlyList<Webhook> Current => Volatile.Read(ref _current);

    /// <summary>A task that completes when <see cref="Current"/> is next loaded.</summary>
    internal Task Next => Volatile.Read(ref _next).Task;

    /// <summary>Returns the error for adding a webhook whose name is in use.</summary>
    internal static string Exists(string name) => $"webhook {name} already exists";

    /// <summary>Applies a change in the open transaction.</summary>
    /// <returns>The reason for rejecting the change; null on success.</returns>
    internal static string? Apply(WriterSession session, WebhookChange change)
    {
        // Overwrite freed space so that an old secret cannot be recovered from the file.
        string before = session.Connection.Scalar("PRAGMA secure_delete") ?? "0";
        session.Connection.Execute("PRAGMA secure_delete=ON");
        string? error = change switch
        {
            WebhookChange.Put put => Put(session, put.Webhook),
            WebhookChange.Remove remove => Remove(session, remove.Name),
            _ => Record(session, (WebhookChange.Report)change),
        };
        session.Connection.Execute($"PRAGMA secure_delete={before}");
        return error;
    }

    /// <summary>Loads the committed webhooks.</summary>
    internal void Read(SqliteConnection connection)
    {
        Volatile.Write(ref _current, ReadAll(connection));
        Interlocked
            .Exchange(ref _next, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously))
            .SetResult();
    }

    internal static List<Webhook> ReadAll(SqliteConnection connection)
    {
        List<Webhook> all = [];
        using SqliteStatement rows = connection.Prepare($"SELECT value {AllRows} ORDER BY name");
        while (rows.StepOrThrow())
        {
            all.Add(WebhookCodec.Parse(Encoding.UTF8.GetString(rows.Bytes(0))));
        }

        return all;
    }

    private static Webhook? Find(WriterSession session, string name) =>
        session.Setting(Prefix + name) is { } text ? WebhookCodec.Parse(text) : null;

    private static string? Put(WriterSession session, Webhook webhook)
    {
        Webhook? stored = Find(session, webhook.Name);
        string? error = stored switch
        {
            null when webhook.Revision > 1 => $"webhook {webhook.Name} was removed",
            null when ReadAll(session.Connection).Count >= CountMax =>
                $"a database can have at most {CountMax} webhooks; remove one first",
            null => null,
            _ when webhook.Revision == 1 => Exists(webhook.Name),
            _ when stored.Id != webhook.Id || stored.Revision + 1 != webhook.Revision =>
                $"webhook {webhook.Name} was changed concurrently; try again",
            _ => null,
        };
        if (error is null)
        {
            session.SetSetting(Prefix + webhook.Name, WebhookCodec.ToText(webhook));
        }

        return error;
    }

    private static string? Remove(WriterSession session, string name)
    {
        if (Find(session, name) is null)
        {
            return $"webhook {name} was already removed";
        }

        session.DeleteSetting(Prefix + name);
        return null;
    }

    private static string? Record(WriterSession session, WebhookChange.Report report)
    {
        foreach ((string name, string id, long revision, WebhookProgress progress) in report.Items)
        {
            if (
                Find(session, name) is { Progress.IsSuspended: false } stored
                && (stored.Id, stored.Revision) == (id, revision)
                && stored.Progress.Position <= progress.Position
            )
            {
                session.SetSetting(Prefix + name, WebhookCodec.ToText(stored with { Progress = progress }));
            }
        }

        return null;
    }
}
