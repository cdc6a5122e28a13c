namespace Graft.Sqlite;

/// <content>Applies the commands that manage row changes (docs/internals/row-changes.md).</content>
internal sealed partial class BatchTransaction
{
    // The executor reopens its connection afterwards, which installs or removes the hooks.
    private byte[] SetChangeRetention(ReadOnlyMemory<byte> body, in AppliedAt at)
    {
        ChangeRetention? retention = ChangeRetention.ReadCommand(body);
        SqliteConnection connection = session.Connection;
        if (retention is not null && PreUpdateApi.WhyUnsupported(connection.Library) is { } error)
        {
            return _executor.RefuseUnread(error);
        }

        Open();
        if (retention is not null)
        {
            session.SetSetting(ChangeTable.RetentionSetting, retention.ToSetting());
            if (session.Capture is null)
            {
                session.SetSetting(ChangeTable.PositionSetting, ChangeTable.Create(connection, 0, at, isReset: false));
                session.ReloadSchema();
            }

            using var table = new ChangeTable(connection, retention);
            table.Trim(at.Clock.ToUnixTimeMilliseconds());
        }
        else if (session.Capture is { } capture)
        {
            session.SetSetting(ChangeTable.PositionSetting, capture.Table.Newest.Position);
            session.DeleteSetting(ChangeTable.RetentionSetting);
            connection.Execute($"DROP TABLE main.{ChangeTable.Name}");
            session.ReloadSchema();
        }

        return _executor.DoneResult();
    }

    private byte[] ExpireChanges(ReadOnlyMemory<byte> body, in AppliedAt at)
    {
        new SqlByteReader(body).ExpectEnd();
        if (session.Capture is { } capture)
        {
            Open();
            capture.Table.Trim(at.Clock.ToUnixTimeMilliseconds());
        }

        return _executor.DoneResult();
    }
}
