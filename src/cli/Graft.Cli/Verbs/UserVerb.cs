using System.CommandLine;
using System.Text.Json;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary><c>graft user</c>.</summary>
internal static class UserVerb
{
    private const int PasswordLengthMin = 8;

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var verb = new GraftVerb("user", "Manage users and their permissions", VerbGroup.Administration)
        {
            Remarks =
            [
                "The permissions admin, read and write apply to the whole database. The",
                "permissions read:TABLE and write:TABLE apply to a single table. A write",
                "statement that also reads a table requires read or read:TABLE as well. Schema",
                "changes require both the read and the write permission.",
                "The permission backup allows reading and backing up every database.",
                "Nodes started with --secret-file require authentication. You can always",
                "authenticate with the cluster secret, for example to create the first user or to",
                "reset the last administrator's password.",
            ],
        };
        verb.Subcommands.Add(Add(verbs));
        verb.Subcommands.Add(Import(verbs));
        verb.Subcommands.Add(List(verbs));
        verb.Subcommands.Add(Remove(verbs));
        verb.Subcommands.Add(Password(verbs));
        verb.Subcommands.Add(Rights(verbs, "grant", "Grant permissions to a user", isGranted: true));
        verb.Subcommands.Add(Rights(verbs, "revoke", "Revoke permissions from a user", isGranted: false));
        return verb;
    }

    private static GraftVerb Add(VerbBuilder verbs)
    {
        Argument<string> name = Name();
        var permissions = new Argument<string[]>("permission")
        {
            Description = "Permissions to grant: admin, backup, read, write, read:TABLE, write:TABLE",
            Arity = ArgumentArity.ZeroOrMore,
        };
        Option<string?> file = NewPasswordFile();
        var none = new Option<bool>("--no-password")
        {
            Description = "Create a user without a password, who authenticates with tokens only",
        };
        Option<bool> dryRun = AccountEdit.DryRun();
        var verb = new GraftVerb("add", "Add a user")
        {
            Arguments = { name, permissions },
            Options = { file, none, dryRun },
            Examples =
            [
                "graft user add root admin --secret-file /etc/graft/secret",
                "graft user add app read write:orders",
            ],
        };
        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            string user = CheckedName(run.Typed.GetValue(name)!);
            AccountRights rights = Changed(AccountRights.None, run.Typed.GetValue(permissions) ?? [], isGranted: true);
            bool isDryRun = run.Typed.GetValue(dryRun);
            Verifier? password = isDryRun || run.Typed.GetValue(none) ? null : NewPassword(run, file, user);
            string summary = await AccountEdit.MakeAsync(
                connection,
                isDryRun,
                list =>
                    list.Accounts.ContainsKey(user)
                        ? throw AccountEdit.Refused(
                            $"user '{user}' already exists",
                            $"graft user grant {user} PERMISSION",
                            $"graft user passwd {user}"
                        )
                        : (
                            new AccountChange.Put(list.Revision, user, rights, password),
                            $"add user {user} with {Describe(rights)}"
                        ),
                cancellation
            );
            return await AccountEdit.ReportAsync(run, isDryRun, summary);
        });
    }

    private static GraftVerb Import(VerbBuilder verbs)
    {
        var file = new Argument<string>("file") { Description = "The file passed to rqlited with -auth" };
        Option<bool> dryRun = AccountEdit.DryRun();
        var verb = new GraftVerb("import", "Import users from an rqlite -auth file")
        {
            Arguments = { file },
            Options = { dryRun },
            Examples = ["graft user import auth.json --dry-run"],
            Remarks =
            [
                "Only a user with rqlite's permission 'all' becomes an administrator.",
                "Existing users are not changed.",
            ],
        };
        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            bool isDryRun = run.Typed.GetValue(dryRun);
            using TextSource source = TextSource.Open(run.Typed.GetValue(file)!);
            using StreamReader text = source.OpenText();
            AuthFile users = AuthFile.Read(await text.ReadToEndAsync(cancellation));
            AccountList existing = await AccountEdit.ListAsync(connection, cancellation);
            foreach (
                (string user, string password, AccountRights rights) in users.Users.Where(each =>
                    !existing.Accounts.ContainsKey(each.Name)
                )
            )
            {
                Verifier? verifier = isDryRun ? null : Verifier.OfPassword(password);
                string summary = await AccountEdit.MakeAsync(
                    connection,
                    isDryRun,
                    list =>
                        (
                            new AccountChange.Put(list.Revision, user, rights, verifier),
                            $"add user {user} with {Describe(rights)}"
                        ),
                    cancellation
                );
                await AccountEdit.ReportAsync(run, isDryRun, summary);
            }

            foreach (
                string omitted in users.Omitted.Concat(
                    users
                        .Users.Where(each => existing.Accounts.ContainsKey(each.Name))
                        .Select(static each => $"{each.Name}: user already exists")
                )
            )
            {
                run.Warn($"skipped: {omitted}");
            }

            return 0;
        });
    }

    private static GraftVerb Remove(VerbBuilder verbs)
    {
        Argument<string> name = Name();
        Option<bool> dryRun = AccountEdit.DryRun();
        var verb = new GraftVerb("remove", "Remove a user and the user's tokens")
        {
            Arguments = { name },
            Options = { dryRun },
            Examples = ["graft user remove ada --dry-run"],
        };
        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            bool isDryRun = run.Typed.GetValue(dryRun);
            string summary = await AccountEdit.MakeAsync(
                connection,
                isDryRun,
                list =>
                {
                    string user = AccountEdit.Find(list, run.Typed.GetValue(name)!).Name;
                    int tokens = list.Tokens.Values.Count(token => token.User == user);
                    return (
                        new AccountChange.Remove(list.Revision, user),
                        $"remove user {user}{(tokens > 0 ? $" and {Words.Count(tokens, "token")}" : "")}"
                    );
                },
                cancellation
            );
            return await AccountEdit.ReportAsync(run, isDryRun, summary);
        });
    }

    private static GraftVerb Password(VerbBuilder verbs)
    {
        Argument<string> name = Name();
        Option<string?> file = NewPasswordFile();
        Option<bool> dryRun = AccountEdit.DryRun();
        var verb = new GraftVerb("passwd", "Change a user's password")
        {
            Arguments = { name },
            Options = { file, dryRun },
            Examples = ["graft user passwd ada", "graft user passwd root --secret-file /etc/graft/secret"],
            Remarks = ["Sessions that used the old password are closed. Tokens remain valid."],
        };
        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            string user = run.Typed.GetValue(name)!;
            bool isDryRun = run.Typed.GetValue(dryRun);
            AccountEdit.Find(await AccountEdit.ListAsync(connection, cancellation), user);
            Verifier? password = isDryRun ? null : NewPassword(run, file, user);
            string summary = await AccountEdit.MakeAsync(
                connection,
                isDryRun,
                list =>
                    (
                        new AccountChange.Put(list.Revision, user, AccountEdit.Find(list, user).Rights, password),
                        $"change the password of {user}"
                    ),
                cancellation
            );
            return await AccountEdit.ReportAsync(run, isDryRun, summary);
        });
    }

    private static GraftVerb Rights(VerbBuilder verbs, string verbName, string description, bool isGranted)
    {
        Argument<string> name = Name();
        var permissions = new Argument<string[]>("permission")
        {
            Description = "admin, backup, read, write, read:TABLE, write:TABLE",
            Arity = ArgumentArity.OneOrMore,
        };
        Option<bool> dryRun = AccountEdit.DryRun();
        var verb = new GraftVerb(verbName, description)
        {
            Arguments = { name, permissions },
            Options = { dryRun },
            Examples = [$"graft user {verbName} ada read:orders write:orders"],
        };
        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            bool isDryRun = run.Typed.GetValue(dryRun);
            string[] permissionNames = run.Typed.GetValue(permissions)!;
            string summary = await AccountEdit.MakeAsync(
                connection,
                isDryRun,
                list =>
                {
                    Account account = AccountEdit.Find(list, run.Typed.GetValue(name)!);
                    AccountRights rights = Changed(account.Rights, permissionNames, isGranted);
                    return (
                        new AccountChange.Put(list.Revision, account.Name, rights, null),
                        $"set permissions for {account.Name}: {Describe(rights)}"
                    );
                },
                cancellation
            );
            return await AccountEdit.ReportAsync(run, isDryRun, summary);
        });
    }

    private static GraftVerb List(VerbBuilder verbs) =>
        verbs.Calling(
            new GraftVerb("list", "List users and their permissions") { Examples = ["graft user list"] },
            async (run, connection, cancellation) =>
            {
                AccountList list = await AccountEdit.ListAsync(connection, cancellation);
                await run.Terminal.PrintDataAsync(
                    run.IsJson
                        ? JsonText.OfKind("UserList", json => WriteJson(json, list))
                        : run.Shape.Of(
                            ["name", "login", ">tokens", "permissions"],
                            list.Accounts.Values.Select(account =>
                                (IReadOnlyList<string>)
                                    [
                                        account.Name,
                                        account.Password is null ? "token" : "password",
                                        Words.Number((ulong)CountTokens(list, account)),
                                        Describe(account.Rights),
                                    ]
                            )
                        )
                );
                return 0;
            }
        );

    private static int CountTokens(AccountList list, Account account) =>
        list.Tokens.Values.Count(token => token.User == account.Name);

    private static void WriteJson(Utf8JsonWriter json, AccountList list)
    {
        json.WriteNumber("revision", list.Revision);
        json.WriteStartArray("users");
        foreach (Account account in list.Accounts.Values)
        {
            json.WriteStartObject();
            json.WriteString("name", account.Name);
            json.WriteBoolean("hasPassword", account.Password is not null);
            json.WriteNumber("tokens", CountTokens(list, account));
            json.WriteStartArray("permissions");
            foreach (string permission in account.Rights.Names)
            {
                json.WriteStringValue(permission);
            }

            json.WriteEndArray();
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static Argument<string> Name() => new("name") { Description = "The user's name" };

    private static Option<string?> NewPasswordFile() =>
        new("--new-password-file")
        {
            Description = "Read the new password from this file instead of prompting",
            HelpName = "path",
        };

    private static string Describe(AccountRights rights) => rights.Names.Any() ? rights.ToString() : "no permissions";

    // In HTTP Basic authentication, a colon terminates the user name.
    private static string CheckedName(string name) =>
        name.Length > 0
        && !name.Contains(':', StringComparison.Ordinal)
        && !name.Any(static letter => char.IsControl(letter) || letter == '\uFFFD')
        && System.Text.Encoding.UTF8.GetByteCount(name) <= Account.NameBytesMax
            ? name
            : throw Failure.Usage(
                $"a user name must be 1 to {Account.NameBytesMax} bytes of UTF-8 without colons or control "
                    + $"characters, found '{name}'"
            );

    private static AccountRights Changed(AccountRights rights, IEnumerable<string> permissions, bool isGranted) =>
        permissions.Aggregate(rights, (current, permission) => Changed(current, permission, isGranted));

    private static AccountRights Changed(AccountRights rights, string permission, bool isGranted)
    {
        // The rest of a list would become part of a table's name. An existing permission can always be revoked.
        if (
            permission.Contains(',', StringComparison.Ordinal)
            && !rights.Names.Contains(NameText.Fold(permission), StringComparer.Ordinal)
        )
        {
            throw Failure.Usage(
                $"the permission '{permission}' contains a comma; separate permissions with spaces, as in "
                    + "read:orders write:orders"
            );
        }

        return rights.Change(permission, isGranted)
            ?? throw Failure.Usage(
                $"unknown permission '{permission}'; expected admin, backup, read, write, read:TABLE or write:TABLE"
            );
    }

    private static Verifier NewPassword(Invocation run, Option<string?> file, string user)
    {
        string? password = run.Typed.GetValue(file) is { } path
            ? SecretText.ReadPassword(run.Terminal, path, isNew: true)
            : SecretText.ReadVariable(run.Terminal, "GRAFT_NEW_PASSWORD") ?? PromptTwice(run, user);
        return password is null ? throw Failure.Usage("a new password is required: use --new-password-file FILE")
            : password.Length < PasswordLengthMin
                ? throw Failure.Usage($"the password must be at least {PasswordLengthMin} characters long")
            : Verifier.OfPassword(password);
    }

    private static string? PromptTwice(Invocation run, string user)
    {
        string? first = SecretText.Prompt(run.Terminal, $"New password for {user}: ");
        return first is null || first == SecretText.Prompt(run.Terminal, "Retype new password: ")
            ? first
            : throw Failure.Usage("the passwords do not match");
    }
}
