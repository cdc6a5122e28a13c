using System.Globalization;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>The size limit of a named database.</summary>
internal static class MaxSizeSetting
{
    internal const string Key = "max-size";

    internal static string Format(long bytes) => bytes > 0 ? ByteSizes.Format(bytes) : "off";

    /// <summary>Runs <c>graft configuration set max-size=SIZE</c>.</summary>
    internal static async Task<int> SetAsync(Invocation run, string text, CancellationToken cancellation)
    {
        long bytes = text is "0" or "off" or "none"
            ? 0
            : ByteSizes.Parse(text)
                ?? throw Failure.Usage($"{Key}: expected a size such as 500MiB, or off, found '{text}'");
        if (DatabaseNames.IsDefault(run.Database))
        {
            throw Failure.Usage($"{Key} applies only to a named database; select one with --database");
        }

        string body = string.Create(CultureInfo.InvariantCulture, $$"""{"max_size":{{bytes}}}""");
        await DatabaseCalls.SetAsync(run, body, cancellation);
        await run.Terminal.Out.WriteAsync(run.IsJson ? JsonText.OfKind("ClusterSettingChanged", json =>
                {
                    json.WriteString("name", Key);
                    json.WriteString("value", Format(bytes));
                }) : $"{Key}: {Format(bytes)}\n");
        return 0;
    }
}
