namespace Graft.Sqlite;

/// <summary>Encodes and decodes <see cref="SqlCommandKind.Webhooks"/> commands and stored webhooks.</summary>
/// <remarks>
/// Version 0.3.0 knows neither the fields after the progress nor any flag but the first. They are written only if they
/// are used, which requires rule set 5.
/// </remarks>
internal static class WebhookCodec
{
    private const byte PutOperation = 1;
    private const byte RemoveOperation = 2;
    private const byte ReportOperation = 3;

    private const int SuspendedFlag = 1;
    private const int CopyFlag = 2;
    private const int OversizedFlag = 4;

    private const long UnixMillisecondsMax = 253_402_300_799_999;

    internal static byte[] Encode(WebhookChange change)
    {
        using var writer = new SqlByteWriter();
        writer.Write(SqlFormat.Version);
        writer.Write((byte)SqlCommandKind.Webhooks);
        switch (change)
        {
            case WebhookChange.Put put:
                writer.Write(PutOperation);
                Write(writer, put.Webhook);
                break;
            case WebhookChange.Remove remove:
                writer.Write(RemoveOperation);
                writer.WriteText(remove.Name);
                break;
            case WebhookChange.Report report:
                writer.Write(ReportOperation);
                writer.WriteNumber(report.Items.Count);
                foreach ((string name, string id, long revision, WebhookProgress progress) in report.Items)
                {
                    writer.WriteText(name);
                    writer.WriteText(id);
                    writer.WriteNumber(revision);
                    Write(writer, progress);
                }

                break;
        }

        return writer.Written.ToArray();
    }

    /// <summary>Decodes the body of a command.</summary>
    /// <exception cref="SqlFormatException">The command is malformed.</exception>
    internal static WebhookChange ReadChange(ReadOnlyMemory<byte> body)
    {
        var reader = new SqlByteReader(body);
        WebhookChange change = reader.ReadNumber("a webhook operation", PutOperation, ReportOperation) switch
        {
            PutOperation => new WebhookChange.Put(ReadWebhook(ref reader)),
            RemoveOperation => new WebhookChange.Remove(reader.ReadText("the length of a name")),
            _ => ReadReport(ref reader),
        };
        reader.ExpectEnd();
        return change;
    }

    internal static string ToText(Webhook webhook)
    {
        using var writer = new SqlByteWriter();
        Write(writer, webhook);
        return Convert.ToBase64String(writer.Written);
    }

    /// <summary>Parses the result of <see cref="ToText"/>.</summary>
    internal static Webhook Parse(string text)
    {
        var reader = new SqlByteReader(Convert.FromBase64String(text));
        return ReadWebhook(ref reader);
    }

    private static void Write(SqlByteWriter writer, Webhook webhook)
    {
        writer.WriteNumber(webhook.Tables.Count);
        foreach (string table in webhook.Tables)
        {
            writer.WriteText(table);
        }

        writer.WriteText(webhook.Name);
        writer.WriteText(webhook.Id);
        writer.WriteText(webhook.Url);
        writer.WriteText(webhook.Secret);
        writer.WriteNumber(webhook.Revision);
        writer.WriteInt64(unchecked((long)webhook.Cluster));
        writer.WriteText(webhook.PreviousSecret);
        writer.WriteNumber(webhook.PreviousSecretExpires?.ToUnixTimeMilliseconds() ?? 0);
        Write(writer, webhook.Progress);
        if (webhook.IncludesRows || webhook.PartLimits.Count > 0)
        {
            writer.WriteNumber(webhook.IncludesRows ? 1 : 0);
            writer.WriteNumber(webhook.PartLimits.Count);
            foreach (WebhookPartLimit limit in webhook.PartLimits)
            {
                writer.WriteNumber(limit.Position);
                writer.WriteNumber(limit.Part);
                writer.WriteNumber(limit.Bytes);
            }

            writer.WriteNumber(webhook.SplitAt.Position);
            writer.WriteNumber(webhook.SplitAt.Part);
        }
    }

    private static void Write(SqlByteWriter writer, WebhookProgress progress)
    {
        writer.WriteNumber(progress.Position);
        writer.WriteNumber(
            (progress.IsSuspended ? SuspendedFlag : 0)
                | (progress.NeedsCopy ? CopyFlag : 0)
                | (progress.IsOversized ? OversizedFlag : 0)
        );
        writer.WriteText(progress.Error);
        writer.WriteNumber(progress.FailingSince?.ToUnixTimeMilliseconds() ?? 0);
        writer.WriteNumber(progress.FailedPosition);
        writer.WriteNumber(progress.PendingSince?.ToUnixTimeMilliseconds() ?? 0);
    }

    private static Webhook ReadWebhook(ref SqlByteReader reader)
    {
        string[] tables = new string[reader.ReadCount("the number of tables", 1)];
        for (int i = 0; i < tables.Length; i++)
        {
            tables[i] = reader.ReadText("the length of a table name");
        }

        return new Webhook(
            reader.ReadText("the length of a name"),
            reader.ReadText("the length of an ID"),
            reader.ReadText("the length of a URL"),
            tables,
            reader.ReadText("the length of a secret")
        )
        {
            Revision = ReadRevision(ref reader),
            Cluster = unchecked((ulong)reader.ReadInt64("a cluster ID")),
            PreviousSecret = reader.ReadText("the length of a secret"),
            PreviousSecretExpires = ReadTime(ref reader),
            Progress = ReadProgress(ref reader),
            IncludesRows = reader.Remaining > 0 && reader.ReadNumber("whether a webhook includes rows", 0, 1) == 1,
            PartLimits = ReadPartLimits(ref reader),
            SplitAt = reader.Remaining > 0 ? ReadPart(ref reader) : default,
        };
    }

    private static WebhookPartLimit[] ReadPartLimits(ref SqlByteReader reader)
    {
        var limits = new WebhookPartLimit[reader.Remaining > 0 ? reader.ReadCount("the number of part limits", 3) : 0];
        for (int i = 0; i < limits.Length; i++)
        {
            (long position, long part) = ReadPart(ref reader);
            int bytes = (int)reader.ReadNumber("the size of a part", 1, int.MaxValue);
            limits[i] = new WebhookPartLimit(position, part, bytes);
        }

        return limits;
    }

    private static (long Position, long Part) ReadPart(ref SqlByteReader reader) =>
        (reader.ReadNumber("a position", 0, long.MaxValue), reader.ReadNumber("a part number", 0, long.MaxValue));

    private static WebhookChange.Report ReadReport(ref SqlByteReader reader)
    {
        var items = new (string, string, long, WebhookProgress)[reader.ReadCount("the number of webhooks", 8)];
        for (int i = 0; i < items.Length; i++)
        {
            items[i] = (
                reader.ReadText("the length of a name"),
                reader.ReadText("the length of an ID"),
                ReadRevision(ref reader),
                ReadProgress(ref reader)
            );
        }

        return new WebhookChange.Report(items);
    }

    private static WebhookProgress ReadProgress(ref SqlByteReader reader)
    {
        long position = reader.ReadNumber("a position", 0, long.MaxValue);
        long flags = reader.ReadNumber("the state of a webhook", 0, SuspendedFlag | CopyFlag | OversizedFlag);
        return new WebhookProgress(position)
        {
            IsSuspended = (flags & SuspendedFlag) != 0,
            NeedsCopy = (flags & CopyFlag) != 0,
            IsOversized = (flags & OversizedFlag) != 0,
            Error = reader.ReadText("the length of an error"),
            FailingSince = ReadTime(ref reader),
            FailedPosition = reader.ReadNumber("a position", 0, long.MaxValue),
            PendingSince = ReadTime(ref reader),
        };
    }

    private static long ReadRevision(ref SqlByteReader reader) => reader.ReadNumber("a revision", 1, long.MaxValue - 1);

    private static DateTimeOffset? ReadTime(ref SqlByteReader reader) =>
        reader.ReadNumber("a time", 0, UnixMillisecondsMax) is > 0 and var milliseconds
            ? DateTimeOffset.FromUnixTimeMilliseconds(milliseconds)
            : null;
}
