using System.CommandLine;
using System.Globalization;
using System.Runtime.InteropServices;
using Graft.Network;

namespace Graft.Cli;

/// <summary><c>graft support-bundle</c>: creates a zip file for a bug report.</summary>
internal static class SupportBundleVerb
{
    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var target = new Argument<string?>("file")
        {
            Description = "The zip file to create (default: graft-support-TIME.zip)",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var data = new Option<string[]>("--data")
        {
            Description = "Include a data directory's node identity and log summary; may be repeated",
            HelpName = "dir",
        };
        var dryRun = new Option<bool>("--dry-run")
        {
            Description = "List the contents of the bundle without writing a file",
        };
        var verb = new GraftVerb(
            "support-bundle",
            "Collect status, metrics and settings for a bug report",
            VerbGroup.Safety
        )
        {
            Arguments = { target },
            Options = { data, dryRun },
            Examples = ["graft support-bundle", "graft support-bundle --data graft-data/127.0.0.1-8080"],
            Remarks =
            [
                "The bundle contains no database contents and no SQL statements. Passwords,",
                "tokens and keys are redacted, but the names of hosts, members and files are not.",
                "Review the bundle before sharing it.",
            ],
        };
        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            string path = run.Typed.GetValue(target)
                ?? string.Create(
                    CultureInfo.InvariantCulture,
                    $"graft-support-{run.Terminal.Time.GetUtcNow().UtcDateTime:yyyyMMdd-HHmmss}.zip"
                );
            bool isDryRun = run.Typed.GetValue(dryRun);
            if (!isDryRun && (File.Exists(path) || Directory.Exists(path)))
            {
                throw new FailureException(
                    new Failure(FailureCode.Refused, $"the file '{path}' already exists")
                    {
                        Facts = ["choose another file name; nothing was written"],
                    }
                );
            }

            Settings ofNodes = verbs.SettingsOfNodes(run);
            var bundle = new SupportBundle(Redactor.Of(run, ofNodes));
            bundle.Add(
                "client.txt",
                $"graft {GraftVersion.Text}\n{RuntimeInformation.FrameworkDescription}\n"
                    + $"{RuntimeInformation.OSDescription}, {RuntimeInformation.RuntimeIdentifier}\n"
                    + $"{Words.Count(Environment.ProcessorCount, "processor")}\n{run.Terminal.Time.GetUtcNow():O}\n"
            );
            bundle.Add(
                "settings.txt",
                $"{SettingsText(run.Settings, SettingUse.Commands)}\n{SettingsText(ofNodes, SettingUse.Nodes)}"
            );
            foreach (string directory in run.Typed.GetValue(data) ?? [])
            {
                bundle.AddDirectory(directory);
            }

            GroupInfo? seen = await connection.TryDescribeAsync(cancellation);
            if (seen is not null)
            {
                var checks = new Checks();
                await ClusterChecks.AddAsync(checks, run, connection, backupAge: null, cancellation);
                bundle.Add("doctor.txt", checks.ToString());
            }

            await bundle.AddMembersAsync(run, seen, cancellation);
            if (bundle.Missing.Count > 0)
            {
                bundle.Add("missing.txt", string.Join('\n', bundle.Missing) + "\n");
            }

            if (!isDryRun)
            {
                await WriteAsync(bundle, path);
            }

            await run.Terminal.PrintAsync(run.IsJson ? Json(bundle, path, isDryRun) : Describe(bundle, path, isDryRun));
            return 0;
        });
    }

    private static async Task WriteAsync(SupportBundle bundle, string path)
    {
        try
        {
            await bundle.WriteAsync(path);
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            throw new FailureException(
                new Failure(FailureCode.Error, $"can't write '{path}'") { Facts = [failed.Message.TrimEnd('.')] }
            );
        }
    }

    private static string SettingsText(Settings settings, SettingUse use) =>
        TextTable.Of(
            ["setting", "value", "source"],
            SettingCatalog
                .All.Where(setting => setting.Use.HasFlag(use))
                .Select(setting =>
                    (IReadOnlyList<string>)
                        [
                            setting.Key,
                            settings.Find(setting) is { } found ? MisplacedSecret.Mask(setting, found.Value) : "-",
                            settings.Find(setting)?.Source ?? "default",
                        ]
                )
        );

    private static string Describe(SupportBundle bundle, string path, bool isDryRun) =>
        TextTable.Of(
            [">size", "file"],
            bundle.Files.Select(static file => (IReadOnlyList<string>)[Words.Bytes(file.Text.Length), file.Name])
        )
        + string.Concat(bundle.Missing.Select(static line => $"missing: {line}\n"))
        + (
            isDryRun
                ? "nothing was written\n"
                : $"wrote {path} (no data, SQL or secrets); review the file before sharing\n"
        );

    private static string Json(SupportBundle bundle, string path, bool isDryRun) =>
        JsonText.OfKind("SupportBundle", json =>
        {
            json.WriteString("path", path);
            json.WriteBoolean("dryRun", isDryRun);
            json.WriteStartArray("files");
            foreach ((string name, string _) in bundle.Files)
            {
                json.WriteStringValue(name);
            }

            json.WriteEndArray();
            json.WriteStartArray("missing");
            bundle.Missing.ForEach(json.WriteStringValue);
            json.WriteEndArray();
        });
}
