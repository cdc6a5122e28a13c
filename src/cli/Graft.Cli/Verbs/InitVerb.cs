using System.CommandLine;
using System.Security.Cryptography;
using System.Text;

namespace Graft.Cli;

/// <summary><c>graft init</c>: writes a node's configuration file, and optionally a secret and certificates.</summary>
internal static class InitVerb
{
    private const string SecretName = "secret";
    private const string AuthorityName = "ca.pem";
    private const string AuthorityKeyName = "ca-key.pem";
    private const string CertificateName = "node.pem";
    private const string KeyName = "node-key.pem";
    private const string CopyName = "graft.yml.bak";

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var given = new Argument<string?>("directory")
        {
            Description = "Where to write the files (default: the current directory)",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var secret = new Option<bool>("--secret")
        {
            Description = "Generate a cluster secret, which turns on authentication for all clients",
        };
        var hosts = new Option<string[]>("--cert")
        {
            Description = "Generate a node certificate for these host names or addresses (comma-separated)",
            HelpName = "host",
            AllowMultipleArgumentsPerToken = false,
        };
        var force = new Option<bool>("--force")
        {
            Description =
                "Allow changing an existing graft.yml. With --secret or --cert, unrelated settings are kept. "
                + "Without either flag, all settings are reset, and the old file is saved as graft.yml.bak",
        };
        var dryRun = new Option<bool>("--dry-run")
        {
            Description = "Print the configuration file without writing any files",
        };
        var verb = new GraftVerb("init", "Generate a configuration file and certificates", VerbGroup.Start)
        {
            Arguments = { given },
            Options = { secret, hosts, force, dryRun },
            Examples = ["graft init", "graft init --secret --cert db1.example,10.0.0.1"],
            Remarks =
            [
                "A node started in this directory reads the generated graft.yml. To set up",
                $"another machine, first copy {SecretName}, {AuthorityName} and {AuthorityKeyName} into its directory.",
                "Then run graft init --secret --cert HOST there. The command reuses the copied",
                "files, and generates graft.yml and a new node certificate and key.",
            ],
        };
        return verbs.With(verb, async (run, _) =>
        {
            string targetDirectory = run.Typed.GetValue(given) ?? "";
            string path = Path.Join(targetDirectory, ConfigFiles.WorkingDirectoryFile);
            string[] names = [.. (run.Typed.GetValue(hosts) ?? []).SelectMany(ListSetting.Split)];
            bool exists = File.Exists(path);
            bool isUpdate = run.Typed.GetValue(secret) || names.Length > 0;
            if (names.Length == 0 && run.Typed.GetValue(hosts) is { Length: > 0 })
            {
                throw Failure.Usage($"{hosts.Name} needs a host name or an address");
            }

            if (Array.Find(names, static name => !CertificateAuthority.IsHost(name)) is { } invalid)
            {
                throw Failure.Usage(
                    $"{hosts.Name}: expected a host name or an IP address, without a scheme or port, found '{invalid}'"
                );
            }

            if (exists && !run.Typed.GetValue(force) && !run.Typed.GetValue(dryRun))
            {
                throw new FailureException(
                    new Failure(FailureCode.Refused, $"the file '{path}' already exists")
                    {
                        Facts =
                        [
                            isUpdate
                                ? "use --force to update the file; its other settings are kept"
                                : "use --force to overwrite the file",
                        ],
                        Outcome = Outcome.NotApplied,
                    }
                );
            }

            ExistingConfig? existing = exists && isUpdate ? new(path) : null;
            List<(string Name, string Text, bool IsSecret)> files = GenerateSecurityFiles(
                targetDirectory,
                run.Typed.GetValue(secret),
                names,
                existing,
                run.Terminal.Time,
                out Dictionary<Setting, string> values
            );
            if (targetDirectory.Length > 0 || ConfigFiles.IsOfMachine(path))
            {
                // Write absolute paths. Relative ones are resolved against the working directory, which could be
                // anywhere.
                string directory = Path.GetFullPath(targetDirectory.Length > 0 ? targetDirectory : ".");
                values = values.ToDictionary(static each => each.Key, each => Path.Join(directory, each.Value));
            }

            List<string> notes = [];
            string text = existing?.With(values, notes)
                ?? TextOf(values.ToDictionary(static each => each.Key, static each => ContextEditor.Quote(each.Value)));
            if (exists && !isUpdate && ConfigFile.ReadText(path, path) is var old && old != text)
            {
                files.Add((CopyName, old, true));
                notes.Add(
                    $"this resets all settings; the previous file becomes {Path.Join(targetDirectory, CopyName)}"
                );
            }

            notes.ForEach(run.Inform);
            if (run.Typed.GetValue(dryRun))
            {
                await run.Terminal.PrintAsync(run.IsJson ? ToJson(path, files, isDryRun: true) : text);
                run.Inform(
                    "nothing was written; would write "
                        + $"{path}{string.Concat(files.Select(static file => $", {file.Name}"))}"
                );
                return 0;
            }

            foreach (
                string kept in ((string[])[SecretName, AuthorityKeyName])
                    .Select(name => Path.Join(targetDirectory, name))
                    .Where(File.Exists)
            )
            {
                // A service that reads the secret through its group must still start after a renewal.
                bool isRenewal = existing is not null && !run.Typed.GetValue(secret);
                if (NewFile.RestrictToOwner(kept, allowsGroup: isRenewal && Path.GetFileName(kept) == SecretName))
                {
                    run.Inform($"{kept} was readable by other users; access is now restricted to the owner");
                }
            }

            foreach ((string name, string content, bool isSecret) in files)
            {
                await NewFile.ReplaceAsync(Path.Join(targetDirectory, name), content, isSecret, keepsOwner: exists);
            }

            bool isChanged = text != existing?.Text;
            if (isChanged)
            {
                // An updated file is never a link, so followsLink only keeps its permissions.
                await NewFile.ReplaceAsync(path, text, followsLink: existing is not null, keepsOwner: exists);
            }

            await run.Terminal.PrintAsync(
                run.IsJson
                    ? ToJson(path, files, isDryRun: false)
                    : string.Concat(files.Select(file => $"wrote {Path.Join(targetDirectory, file.Name)}\n"))
                        + (isChanged ? "wrote" : "kept")
                        + $" {path}; used by nodes started in that directory, and by commands with --config\n"
            );
            run.Inform(
                ConfigFiles.IsOfMachine(path) ? $"next: start the service; see {run.Terminal.Name} help three-machines"
                : targetDirectory.Length > 0
                    ? $"next: cd {ShellWord.Of(targetDirectory)} && {NameElsewhere(run.Terminal.Name)} start"
                : $"next: {run.Terminal.Name} start"
            );
            return 0;
        });
    }

    /// <summary>
    /// Generates the text of graft.yml: every node setting with a description. Settings without a value are commented
    /// out.
    /// </summary>
    internal static string TextOf(IReadOnlyDictionary<Setting, string> values)
    {
        var text = new StringBuilder(
            """
            # Settings for a node started in this directory. Flags override environment
            # variables, which override this file. See: graft config explain --node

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

    // Generates the secret and the certificates. Keeps an existing secret and CA, which are shared with other machines.
    private static List<(string, string, bool)> GenerateSecurityFiles(
        string directory,
        bool hasSecret,
        string[] hosts,
        ExistingConfig? existing,
        TimeProvider time,
        out Dictionary<Setting, string> values
    )
    {
        List<(string, string, bool)> files = [];
        values = [];
        if (hasSecret && existing?.FindOther(SettingCatalog.SecretFile, SecretName) is null)
        {
            values[SettingCatalog.SecretFile] = SecretName;
            if (!ExistsAsRegularFile(Path.Join(directory, SecretName)))
            {
                files.Add((SecretName, Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(32)) + "\n", true));
            }
        }

        if (hosts.Length > 0)
        {
            (string authority, string authorityKey) = AuthorityOf(directory, files, time);
            try
            {
                (string certificate, string key) = CertificateAuthority.Sign(authority, authorityKey, hosts, time);
                files.Add((CertificateName, certificate, false));
                files.Add((KeyName, key, true));
            }
            catch (Exception exception) when (exception is CryptographicException or ArgumentException)
            {
                throw new FailureException(
                    new Failure(FailureCode.Refused, $"can't create a certificate for {string.Join(", ", hosts)}")
                    {
                        Facts = [ExceptionText.Of(exception)],
                        Outcome = Outcome.NotApplied,
                    }
                );
            }

            if (existing?.FindOther(SettingCatalog.Authority, AuthorityName) is { } trusted)
            {
                ThrowIfUntrusted(authority, trusted, directory);
            }
            else
            {
                values[SettingCatalog.Authority] = AuthorityName;
            }

            values[SettingCatalog.Certificate] = CertificateName;
            values[SettingCatalog.Key] = KeyName;
        }

        return files;
    }

    // The other nodes would reject a certificate from another CA. The trusted file may be a bundle of several.
    private static void ThrowIfUntrusted(string authority, string trusted, string directory)
    {
        string bundle = ConfigFile.ReadText(trusted, trusted).ReplaceLineEndings("");
        if (!bundle.Contains(authority.ReplaceLineEndings(""), StringComparison.Ordinal))
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, $"the configuration trusts another certificate authority: {trusted}")
                {
                    Facts =
                    [
                        $"copy its certificate to {Path.Join(directory, AuthorityName)} and its key to "
                            + $"{Path.Join(directory, AuthorityKeyName)}, or remove the setting ca to switch "
                            + "authorities",
                    ],
                    Outcome = Outcome.NotApplied,
                }
            );
        }
    }

    // Returns whether the file exists. Rejects a symbolic link, because another user could have created the link and
    // know the target's content.
    private static bool ExistsAsRegularFile(string path) =>
        new FileInfo(path).LinkTarget is null
            ? File.Exists(path)
            : throw new FailureException(
                new Failure(FailureCode.Refused, $"{path} is a symbolic link")
                {
                    Facts =
                    [
                        "the cluster secret and the CA files must be regular files; "
                            + "remove the link, or replace it with a copy of the target if you trust that file",
                    ],
                    Outcome = Outcome.NotApplied,
                }
            );

    private static (string Certificate, string Key) AuthorityOf(
        string directory,
        List<(string, string, bool)> files,
        TimeProvider time
    )
    {
        string path = Path.Join(directory, AuthorityName);
        string keyPath = Path.Join(directory, AuthorityKeyName);
        if (ExistsAsRegularFile(path) != ExistsAsRegularFile(keyPath))
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, $"{path} and {keyPath} must both exist, but one is missing")
                {
                    Facts =
                    [
                        "copy the missing file here, or remove the remaining file to create a new "
                            + "certificate authority",
                    ],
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
