namespace Graft.Sqlite;

/// <summary>The commands that statement replication rejects, so that their handlers needn't know the mode.</summary>
internal static class EffectsOnlyCommands
{
    /// <summary>Returns the reason to reject a command under statement replication; null if there is none.</summary>
    /// <remarks>Each command is decoded first, because the error for a malformed one takes precedence.</remarks>
    /// <exception cref="SqlFormatException">The command is malformed.</exception>
    internal static string? WhyNot(SqlCommandKind kind, ReadOnlyMemory<byte> body, SqlRules rules)
    {
        switch (kind)
        {
            case SqlCommandKind.Switch:
                // Only SwitchExecutor can perform the switch, and it has not seen this command.
                SqlCommandCodec.ReadSwitch(body, out _);
                return SqlErrors.NoExecutor;
            case SqlCommandKind.ChangeRetention:
                _ = ChangeRetention.ReadCommand(body);
                return ChangeErrors.NeedsEffects;
            case SqlCommandKind.Webhooks:
                _ = WebhookCodec.ReadChange(body);
                return ChangeErrors.NeedsEffects;
            case SqlCommandKind.Setting
                when rules.LoadsExtensions && ExtensionList.ReadCommand(body, rules.FiltersExtensions) is not null:
                return ExtensionList.Unsupported;
            case SqlCommandKind.Setting when rules.HasDefaultMaxSize && DefaultMaxSize.ReadCommand(body) is not null:
                return DefaultMaxSize.Unsupported;
            case SqlCommandKind.Setting:
                return ClusterSetting.ReadCommand(body, rules.Number).Setting.Unsupported;
            case SqlCommandKind.Database:
                _ = DatabaseChange.Read(body);
                return DatabaseErrors.NotNamed;
            case SqlCommandKind.Optimize:
                return ClusterSetting.OptimizeInterval.Unsupported;
            default:
                return null;
        }
    }
}
