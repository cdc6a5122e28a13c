using Graft.Consensus;

namespace Graft.Sqlite;

/// <content>Enables native extensions.</content>
public sealed partial class SqliteDatabase
{
    /// <summary>
    /// Sets the extensions that this database's SQL can use, on all nodes at the same log position. A change of version
    /// rebuilds the indexes that use the extension.
    /// </summary>
    /// <param name="extensions">
    /// All extensions to enable, each as <c>name@version</c>. Append <c>:function</c> for each unmarked function that
    /// you declare to be deterministic and harmless (docs/server/extensions.md).
    /// </param>
    /// <param name="options">The deadline and session.</param>
    /// <param name="cancellation">Cancels the wait. The change may still take effect.</param>
    /// <returns>The log position of the change.</returns>
    /// <exception cref="ArgumentException">An item is malformed, or a name appears twice.</exception>
    /// <exception cref="InvalidOperationException">
    /// A member lacks an extension (<see cref="SqliteOptions.Extensions"/>), the schema uses a function that would be
    /// hidden, a function can't be declared, or the database must be converted first. Nothing was changed.
    /// </exception>
    /// <exception cref="RejectedException">The change was rejected and will not take effect.</exception>
    /// <exception cref="UnknownOutcomeException">The change may have taken effect. Retrying is safe.</exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    public async ValueTask<LogIndex> SetExtensionsAsync(
        IEnumerable<string> extensions,
        WriteOptions options = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        ExtensionList list = ExtensionList.TryParse(string.Join(',', extensions))
            ?? throw new ArgumentException($"Expected {ExtensionList.Syntax}.", nameof(extensions));
        await RequireConversionAsync($"set {ExtensionList.Key}", options.Timeout, cancellation);
        await CatchUpAsync(cancellation);
        if (await WhyNotEnableAsync(Group, Machine, list, cancellation) is { } obstacle)
        {
            throw new InvalidOperationException($"{obstacle}.");
        }

        return await WriteSettingAsync(list.EncodeCommand(), options, cancellation);
    }

    /// <summary>Asks each member that stores data for the extensions that a list would add.</summary>
    /// <returns>The obstacle; null if there is none.</returns>
    internal static async Task<string?> WhyNotEnableAsync(
        GraftGroup group,
        SqliteStateMachine machine,
        ExtensionList list,
        CancellationToken cancellation
    )
    {
        ExtensionList enabled = machine.Extensions.Enabled;
        ExtensionList added = list.WithLabels(list.Labels.Except(enabled.Labels, StringComparer.Ordinal));
        string? obstacles =
            added.Labels.Count == 0
                ? null
                : await group.SwitchPreflight.CheckFactAsync(
                    ExtensionFacts.Loaded,
                    machine.Extensions.Available,
                    loaded =>
                        added.MissingFrom(loaded) is [_, ..] missing ? $"lacks {string.Join(", ", missing)}" : null,
                    cancellation
                );
        return obstacles is null
            ? null
            : $"{obstacles}; every node must be running with --extension NAME@VERSION=FILE first";
    }

    // This node checks a file with the enabled extensions, which the caller may just have changed through another node.
    private ValueTask CatchUpWithExtensionsAsync(CancellationToken cancellation) =>
        Machine.Extensions.Available is null ? default : CatchUpAsync(cancellation);
}
