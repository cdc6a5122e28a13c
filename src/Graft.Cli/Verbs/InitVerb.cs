using System.CommandLine;
using System.Security.Cryptography;
using System.Text;

namespace Graft.Cli;

/// <summary><c>graft init</c>: writes a node's configuration file and the files that it refers to.</summary>
internal static class InitVerb
{
    private const string SecretName = "secret";
    private const string AuthorityName = "ca.pem";
    private const string AuthorityKeyName = "ca-key.pem";
    private const string CertificateName = "node.pem";
    private const string KeyName = "node-key.pem";

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var given = new Argument<string?>("directory")
        {
            Description = "Where to write the files (default: the current directory)",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var secret = new Option<bool>("--secret")
        {
            Description = "Make a secret for the cluster. With it, every client has to log in",
        };
        var hosts = new Option<string[]>("--cert")
        {
            Description = "Make a certificate for a node with this name or address; several with commas",
            HelpName = "host",
            AllowMultipleArgumentsPerToken = false,
        };
        var force = new Option<bool>("--force") { Description = "Replace an existing graft.yml" };
        var dryRun = new Option<bool>("--dry-run") { Description = "Print the configuration file, and write nothing" };
        var verb = new GraftVerb("init", "Write a configuration file with comments, and certificates", VerbGroup.Start)
        {
            Arguments = { given },
            Options = { secret, hosts, force, dryRun },
            Examples = ["graft init", "graft init --secret --cert db1.example,10.0.0.1"],
            Remarks =
            [
                "A node reads this file if you start it in the same directory. On the next",
                $"machine, first copy {SecretName}, {AuthorityName} and {AuthorityKeyName} into the directory. The",
                "command uses them, and makes only a new certificate for that machine's names.",
            ],
        };
        return verbs.With(verb, async (run, _) =>
        {
            string place = run.Typed.GetValue(given) ?? "";
            string path = Path.Join(place, ConfigFiles.OfDirectory);
            string[] names =
            [
                .. (run.Typed.GetValue(hosts) ?? []).SelectMany(static each =>
                    each.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
                ),
            ];
            List<(string Name, string Text, bool IsSecret)> files = Others(
                place,
                run.Typed.GetValue(secret),
                names,
                run.Terminal.Time,
                out Dictionary<Setting, string> values
            );
            if (place.Length > 0 || ConfigFiles.IsOfMachine(path))
            {
                // Write absolute paths. Relative ones are resolved against the working directory, which could be
                // anywhere.
                string directory = Path.GetFullPath(place.Length > 0 ? place : ".");
                values = values.ToDictionary(
                    static each => each.Key,
                    each => ContextEditor.Quote(Path.Join(directory, each.Value))
                );
            }

            string text = TextOf(values);
            if (run.Typed.GetValue(dryRun))
            {
                await run.Terminal.Out.WriteAsync(run.IsJson ? ToJson(path, files, isDryRun: true) : text);
                run.Inform(
                    $"nothing was written; this would be {path}{string.Concat(files.Select(static file => $", {file.Name}"))}"
                );
                return 0;
            }

            if (File.Exists(path) && !run.Typed.GetValue(force))
            {
                throw new FailureException(
                    new Failure(FailureCode.Refused, $"the file '{path}' exists already")
                    {
                        Facts = ["--force replaces it"],
                        Outcome = Outcome.NotApplied,
                    }
                );
            }

            foreach (
                string kept in ((string[])[SecretName, AuthorityKeyName])
                    .Select(name => Path.Join(place, name))
                    .Where(File.Exists)
            )
            {
                if (NewFile.RestrictToOwner(kept))
                {
                    run.Inform($"others could read {kept}; now only you can");
                }
            }

            foreach ((string name, string content, bool isSecret) in files)
            {
                await NewFile.ReplaceAsync(Path.Join(place, name), content, isSecret);
            }

            await NewFile.ReplaceAsync(path, text);
            await run.Terminal.Out.WriteAsync(
                run.IsJson
                    ? ToJson(path, files, isDryRun: false)
                    : string.Concat(files.Select(file => $"wrote {Path.Join(place, file.Name)}\n"))
                        + $"wrote {path}; a node that you start there reads it, and commands with --config\n"
            );
            run.Inform(
                place.Length > 0
                    ? $"next: cd {ShellWord.Of(place)} && {NameElsewhere(run.Terminal.Name)} start"
                    : $"next: {run.Terminal.Name} start"
            );
            return 0;
        });
    }

    /// <summary>
    /// Generates the file: every node setting with its description, commented out unless it has a value.
    /// </summary>
    internal static string TextOf(IReadOnlyDictionary<Setting, string> values)
    {
        var text = new StringBuilder(
            """
            # What a node goes by that is started in this directory. A flag counts before a
            # variable, and that before this file: graft config explain --node

            """
        );
        foreach (Setting setting in SettingCatalog.All.Where(static setting => setting.Use.HasFlag(SettingUse.Nodes)))
        {
            text.Append('\n');
            foreach (string line in Words.Wrap($"{setting.Description}.", 78))
            {
                text.Append($"# {line}\n");
            }

            text.Append(
                values.TryGetValue(setting, out string? value)
                    ? $"{setting.Key}: {value}\n"
                    : $"#{setting.Key}:{(setting.Default.Length > 0 ? $" {setting.Default}" : "")}\n"
            );
        }

        return text.ToString();
    }

    // A relative path such as ./graft won't work from another directory, but a bare name is found on PATH.
    private static string NameElsewhere(string name) =>
        name.Contains('/', StringComparison.Ordinal) ? ShellWord.Of(Path.GetFullPath(name)) : name;

    // Keeps an existing secret and CA, because they are shared with other machines.
    private static List<(string, string, bool)> Others(
        string place,
        bool hasSecret,
        string[] hosts,
        TimeProvider time,
        out Dictionary<Setting, string> values
    )
    {
        List<(string, string, bool)> files = [];
        values = [];
        if (hasSecret)
        {
            values[SettingCatalog.SecretFile] = SecretName;
            if (!IsOurs(Path.Join(place, SecretName)))
            {
                files.Add((SecretName, Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(32)) + "\n", true));
            }
        }

        if (hosts.Length > 0)
        {
            (string authority, string authorityKey) = AuthorityOf(place, files, time);
            try
            {
                (string certificate, string key) = CertificateAuthority.Sign(authority, authorityKey, hosts, time);
                files.Add((CertificateName, certificate, false));
                files.Add((KeyName, key, true));
            }
            catch (Exception wrong) when (wrong is CryptographicException or ArgumentException)
            {
                throw new FailureException(
                    new Failure(FailureCode.Refused, $"no certificate can be made for {string.Join(", ", hosts)}")
                    {
                        Facts = [ExceptionText.Of(wrong)],
                        Outcome = Outcome.NotApplied,
                    }
                );
            }

            values[SettingCatalog.Authority] = AuthorityName;
            values[SettingCatalog.Certificate] = CertificateName;
            values[SettingCatalog.Key] = KeyName;
        }

        return files;
    }

    // Rejects symbolic links, because another user who placed one could know its target's content.
    private static bool IsOurs(string path) =>
        new FileInfo(path).LinkTarget is null
            ? File.Exists(path)
            : throw new FailureException(
                new Failure(FailureCode.Refused, $"{path} is a link")
                {
                    Facts =
                    [
                        "a secret and an authority are files of their own; copy what it leads to, if that is what you want, or take the link away",
                    ],
                    Outcome = Outcome.NotApplied,
                }
            );

    private static (string Certificate, string Key) AuthorityOf(
        string place,
        List<(string, string, bool)> files,
        TimeProvider time
    )
    {
        string path = Path.Join(place, AuthorityName);
        string keyPath = Path.Join(place, AuthorityKeyName);
        if (IsOurs(path) != IsOurs(keyPath))
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, $"of {path} and {keyPath} only one is there")
                {
                    Facts = ["an authority is both; copy the other one here, or take this one away"],
                    Outcome = Outcome.NotApplied,
                }
            );
        }

        if (File.Exists(path))
        {
            return (File.ReadAllText(path), File.ReadAllText(keyPath));
        }

        (string certificate, string key) = CertificateAuthority.Create(time);
        files.Add((AuthorityName, certificate, false));
        files.Add((AuthorityKeyName, key, true));
        return (certificate, key);
    }

    private static string ToJson(string path, List<(string Name, string Text, bool IsSecret)> files, bool isDryRun) =>
        JsonText.OfKind("Initialized", json =>
        {
            json.WriteBoolean("dryRun", isDryRun);
            json.WriteStartArray("files");
            foreach ((string name, string _, bool _) in files)
            {
                json.WriteStringValue(name);
            }

            json.WriteStringValue(Path.GetFileName(path));
            json.WriteEndArray();
        });
}
