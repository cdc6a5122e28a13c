using System.CommandLine;

namespace Graft.Cli;

/// <summary><c>graft doctor</c>.</summary>
internal static class DoctorVerb
{
    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var data = new Option<string[]>("--data")
        {
            Description =
                "Check this data directory; may be repeated. With --data, the cluster is checked only if you also "
                + "pass -c",
            HelpName = "dir",
        };
        var age = new Option<string?>("--backup-age")
        {
            Description =
                "Warn if the last backup is older than this (default 2d). Specify off if you don't use graft backup",
            HelpName = "time",
        };
        var keyTime = new Option<string?>(ForeignKeyChecks.Option)
        {
            Description =
                "Time limit for finding rows that violate a foreign key (default 10s). Specify off to skip this check",
            HelpName = "time",
        };
        var strict = new Option<bool>("--strict") { Description = "Also exit with code 8 on warnings" };
        var verb = new GraftVerb("doctor", "Check the cluster for problems and suggest fixes", VerbGroup.Safety)
        {
            Options = { data, age, keyTime, strict },
            Examples =
            [
                "graft doctor",
                "graft doctor --data graft-data/127.0.0.1-8080",
                "graft doctor -q --strict || alert",
            ],
            Remarks = ["This command changes nothing. The exit code is 8 if a check fails."],
        };
        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            TimeSpan? oldest = run.Typed.GetValue(age) switch
            {
                null => TimeSpan.FromDays(2),
                "off" => null,
                var typed => Durations.TryParse(typed, out TimeSpan length)
                    ? length
                    : throw Failure.Usage(
                        $"--backup-age: expected a duration such as 24h or 7d, or off, found '{typed}'"
                    ),
            };
            TimeSpan? keyLimit = run.Typed.GetValue(keyTime) switch
            {
                null => TimeSpan.FromSeconds(10),
                "off" => null,
                var typed => Durations.TryParse(typed, out TimeSpan length) && length > TimeSpan.Zero
                    ? length
                    : throw Failure.Usage(
                        $"{ForeignKeyChecks.Option}: expected a duration such as 30s or 5m, or off, found '{typed}'"
                    ),
            };
            string[] directories = run.Typed.GetValue(data) ?? [];
            var checks = new Checks();
            if (directories.Length == 0 || run.Seeds.IsTyped)
            {
                await Connection.CheckDatabaseAsync(run, cancellation);
                bool servesSql = await ClusterChecks.AddAsync(checks, run, connection, oldest, cancellation);
                if (servesSql)
                {
                    await SettingNotes.AddNamedAsync(checks, run, cancellation);
                }

                if (servesSql && keyLimit is { } limit)
                {
                    await ForeignKeyChecks.AddSelectedAsync(checks, run, connection, limit, cancellation);
                }
            }

            foreach (string directory in directories)
            {
                DirectoryChecks.Add(checks, directory);
            }

            int failures = checks.Count(CheckLevel.Fail);
            int warnings = checks.Count(CheckLevel.Warn);
            if (run.IsJson)
            {
                await run.Terminal.ShowAsync(JsonText.OfKind("Diagnosis", json =>
                    {
                        json.WriteNumber("failures", failures);
                        json.WriteNumber("warnings", warnings);
                        checks.WriteJson(json);
                    }));
            }
            else
            {
                await run.Terminal.ShowAsync(
                    $"{checks}\n"
                        + $"{checks.Count(CheckLevel.Ok)} ok, {Words.Count(warnings, "warning")}, "
                        + $"{Words.Count(failures, "failure")}\n"
                );
            }

            return failures > 0 || (warnings > 0 && run.Typed.GetValue(strict)) ? (int)FailureCode.Findings : 0;
        });
    }
}
