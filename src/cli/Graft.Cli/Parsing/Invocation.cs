using System.Collections.Concurrent;
using System.CommandLine;
using System.Net.Http.Headers;
using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>One run of a command, with the parsed arguments, the terminal and the target cluster.</summary>
internal sealed class Invocation
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(5);

    // Long enough to wait for a node that was started at the same time as this command. Users can wait longer with
    // --timeout.
    private static readonly TimeSpan DefaultOutageTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan TimeoutMax = TimeSpan.FromHours(24);

    private readonly Globals _globals;
    private readonly Terminal _machine;
    private readonly Lazy<(Credential? Credential, AuthenticationHeaderValue? Header)> _login;

    internal Invocation(ParseResult typed, Globals globals, Terminal machine)
    {
        Settings = Settings.Of(typed, globals, machine, Settings.UseOf(typed));
        Terminal terminal = globals.Fit(typed, Settings.ToTerminal());
        MisplacedSecret.ThrowIfAny(typed, terminal);
        SettingCheck.ThrowIfMisread(typed, Settings, machine);
        IsNonInteractive = globals.IsNonInteractive(typed, terminal);
        (Typed, Terminal, _machine, _globals) = (typed, terminal, machine, globals);
        Format = FormatOf(typed, globals, terminal);
        if (Text(globals.Colour, SettingCatalog.Colour) is not (null or "auto" or "always" or "never") and var colour)
        {
            throw Failure.Usage(
                $"{SourceOf(globals.Colour, SettingCatalog.Colour)}: expected auto, always or never, found '{colour}'"
            );
        }

        IsQuiet = typed.GetValue(globals.Quiet);
        HasHeader = !typed.GetValue(globals.NoHeader);
        string[] columns = (typed.GetValue(globals.Columns) ?? "").Split(
            ',',
            StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries
        );
        Shape = new TableFormat(Format, HasHeader, [.. columns], terminal.Screen);
        string[] context = [.. FlagsThat(static each => each == SettingCatalog.Context), .. ConfigFlag];
        Seeds = SeedList.Choose(typed.GetValue(globals.Cluster) ?? [], terminal) with
        {
            ContextFlags = string.Concat(context.Select(static word => $" {ShellWord.Of(word)}")),
        };
        Selection = DatabaseChoice.Of(
            typed,
            DatabaseFlag,
            Settings.Find(SettingCatalog.Database),
            machine.Variable(SettingCatalog.Database.Variable)
        );
        string? timeout = typed.GetValue(globals.Timeout);
        Timeout =
            timeout is not null ? ReadDuration(timeout, "--timeout")
            : terminal.Variable("GRAFT_TIMEOUT") is { Length: > 0 } variable
                ? ReadDuration(variable, terminal.SourceOf("GRAFT_TIMEOUT"))
            : DefaultTimeout;
        EndsAfter = timeout is null ? System.Threading.Timeout.InfiniteTimeSpan : Timeout;
        SecretFile = globals.Login.SecretFile(typed, terminal);
        Tls = globals.Login.Tls(typed, terminal);
        _login = new Lazy<(Credential?, AuthenticationHeaderValue?)>(() => globals.Login.Read(typed, terminal));
        OutageTimeout = Timeout == DefaultTimeout && timeout is null ? DefaultOutageTimeout : Timeout;
    }

    /// <summary>Copies an invocation for a different, local cluster, without credentials.</summary>
    internal Invocation(Invocation run, SeedList seeds)
    {
        (Typed, Terminal, Settings, Format, IsQuiet, HasHeader) = (
            run.Typed,
            run.Terminal,
            run.Settings,
            run.Format,
            run.IsQuiet,
            run.HasHeader
        );
        (_machine, _globals) = (run._machine, run._globals);
        (Timeout, OutageTimeout, Shape) = (run.Timeout, run.OutageTimeout, run.Shape);
        (Seeds, _login) = (seeds, new Lazy<(Credential?, AuthenticationHeaderValue?)>((null, null)));
    }

    internal ParseResult Typed { get; }

    /// <summary>The terminal. Variable lookups also return settings from configuration files.</summary>
    internal Terminal Terminal { get; private set; }

    internal Settings Settings { get; }

    /// <inheritdoc cref="ConfigFiles.IgnoresWorkingDirectory"/>
    internal bool IgnoresWorkingConfig =>
        ConfigFiles.IgnoresWorkingDirectory(Typed.GetValue(_globals.Config), _machine, Settings.UseOf(Typed));

    internal OutputFormat Format { get; }

    internal bool IsQuiet { get; }

    /// <summary>Whether the command is non-interactive, and so must not prompt or read keys.</summary>
    internal bool IsNonInteractive { get; }

    internal bool HasHeader { get; }

    /// <summary>The format for lists and rows.</summary>
    internal TableFormat Shape { get; }

    internal SeedList Seeds { get; }

    /// <summary>The database that all connections and HTTP requests of this invocation select.</summary>
    internal DatabaseChoice Selection { get; private set; } = DatabaseChoice.None;

    /// <inheritdoc cref="DatabaseChoice.Name"/>
    internal string? Database => Selection.Name;

    /// <summary>Whether the user has chosen a database, which may be the default one.</summary>
    internal bool IsDatabaseSelected => Selection != DatabaseChoice.None;

    /// <summary>The value of <c>--database</c>, or null if the flag wasn't passed.</summary>
    internal string? DatabaseFlag => Typed.GetValue(_globals.Database);

    /// <summary>The name from the flag, the variable or the context, even if the command ignores it.</summary>
    internal string? SpecifiedDatabase => Text(_globals.Database, SettingCatalog.Database);

    internal MemberConnections Lines { get; private set; } = new();

    internal TimeSpan Timeout { get; }

    /// <summary>
    /// The time limit for commands that otherwise run until Ctrl+C. Infinite unless <c>--timeout</c> is passed
    /// explicitly.
    /// </summary>
    internal TimeSpan EndsAfter { get; } = System.Threading.Timeout.InfiniteTimeSpan;

    /// <summary>
    /// The timeout for a write that processes many rows and can't be split: ten minutes, unless the user set a timeout.
    /// </summary>
    internal TimeSpan LongTimeout => OutageTimeout == Timeout ? Timeout : TimeSpan.FromMinutes(10);

    /// <summary>
    /// The timeout for SQL that may wait for the write lock. The default must outlast a holder that has stalled.
    /// </summary>
    internal TimeSpan WriteTimeout => OutageTimeout == Timeout ? Timeout : 2 * Timeout;

    /// <summary>The path of the cluster secret file, if specified.</summary>
    internal string? SecretFile { get; }

    /// <summary>The TLS options, or null for plain TCP.</summary>
    internal TlsOptions? Tls { get; }

    /// <summary>
    /// The TLS options for a call. Checks that the files exist, so that the call isn't retried pointlessly.
    /// </summary>
    /// <exception cref="FailureException">A specified file doesn't exist.</exception>
    internal TlsOptions? TlsForCalls =>
        new[] { Tls?.AuthorityPath, Tls?.CertificatePath, Tls?.KeyPath }.FirstOrDefault(static path =>
            path is not null && !File.Exists(path)
        )
            is { } missing
            ? throw Failure.Usage($"certificate or key file '{missing}' not found", "graft config explain")
            : Tls;

    /// <summary>The credentials, or null if none were specified. The first access may prompt for a password.</summary>
    internal Credential? Credential => _login.Value.Credential;

    /// <summary>The HTTP form of <see cref="Credential"/>. Null for the cluster secret, which is never sent.</summary>
    internal AuthenticationHeaderValue? Authorization => _login.Value.Header;

    /// <summary>
    /// How long the command keeps retrying while the cluster is unavailable. Equals the timeout if the user passed
    /// <c>--timeout</c> or configured a timeout other than the default.
    /// </summary>
    internal TimeSpan OutageTimeout { get; }

    internal bool IsJson => Format is OutputFormat.Json or OutputFormat.Jsonl;

    /// <summary>Whether errors should be printed as JSON. Works even if the command line failed to parse.</summary>
    internal static bool WantsJson(ParseResult typed, Globals globals, Terminal terminal) =>
        typed.GetResult(globals.Json) is { Implicit: false }
        || (typed.GetResult(globals.Output)?.Tokens is [.., var last] ? last.Value : OutputOf(typed, globals, terminal))
            is "json"
                or "jsonl";

    internal static TimeSpan ReadDuration(string text, string source) =>
        Durations.TryParse(text, out TimeSpan length) && length > TimeSpan.Zero && length <= TimeoutMax
            ? length
            : throw Failure.Usage($"{source}: expected a duration such as 500ms, 5s or 1m, found '{text}'");

    /// <summary>Returns the same command with the present contents of the configuration files.</summary>
    /// <exception cref="FailureException">A file is invalid.</exception>
    internal Invocation Reload() => new(Typed, _globals, _machine);

    /// <summary>Returns the same command for another database, or for the default one if the name is null.</summary>
    internal Invocation ForDatabase(string? name) => With(new DatabaseChoice(name));

    /// <summary>Returns the same command for the database with an ID.</summary>
    internal Invocation ForGroup(GroupId group) =>
        With(GroupNames.IsAssigned(group) ? new DatabaseChoice(null, group) : DatabaseChoice.None);

    /// <summary>Returns a cluster-wide command for the database that the user has specified, if any.</summary>
    internal Invocation ForSpecifiedDatabase() => ForDatabase(SpecifiedDatabase);

    /// <summary>Creates the transport for calls to the nodes.</summary>
    internal INetwork CreateNetwork() =>
        Terminal.Simulated?.Seams.Network ?? new SocketNetwork(new SocketNetworkOptions { Tls = TlsForCalls });

    /// <summary>Returns <see cref="Timeout"/>, or the limit if there is one and it is shorter.</summary>
    internal TimeSpan TimeoutAtMost(TimeSpan? limit) => limit < Timeout ? limit.Value : Timeout;

    /// <summary>
    /// Returns a setting's value from the flag, or else from an environment variable or configuration file. Returns
    /// null if the setting has no value.
    /// </summary>
    internal string? Text(Option<string?> flag, Setting setting) =>
        Typed.GetValue(flag) ?? (Terminal.Variable(setting.Variable) is { Length: > 0 } text ? text : null);

    /// <summary>The SQLite library for reading local files, or null for the bundled one.</summary>
    internal string? SqliteLibrary =>
        Terminal.Variable(SettingCatalog.Sqlite.Variable) is { Length: > 0 } library
        && library != SettingCatalog.BundledSqlite
            ? library
            : null;

    /// <summary>
    /// Returns a Boolean setting from the flag, or else from an environment variable or configuration file.
    /// </summary>
    internal bool IsOn(Option<bool> flag, Setting setting) =>
        Typed.GetResult(flag) is { Implicit: false }
            ? Typed.GetValue(flag)
            : Terminal.Variable(setting.Variable) is "1" or "true";

    /// <summary>Returns the source of the value from <see cref="Text"/>, for error messages.</summary>
    internal string SourceOf(Option<string?> flag, Setting setting) =>
        Typed.GetValue(flag) is not null ? flag.Name : Terminal.SourceOf(setting.Variable);

    /// <summary>Runs another command against the same cluster, with the same credentials.</summary>
    /// <param name="words">The arguments that would follow <c>graft</c>.</param>
    /// <param name="output">Receives the command's results.</param>
    /// <param name="transaction">The transaction that the command's writes join, or null for none.</param>
    /// <exception cref="FailureException">The command failed.</exception>
    internal async Task<int> RunOtherAsync(
        IEnumerable<string> words,
        TextWriter output,
        Func<IReadOnlyList<SqlStatement>, CancellationToken, Task<SqlAnswer>>? transaction = null
    )
    {
        var opened = new ConcurrentQueue<IAsyncDisposable>();
        string[] flags = FlagsThat(static setting =>
            setting != SettingCatalog.Cluster && setting != SettingCatalog.Output && setting != SettingCatalog.Database
        );
        string[] command = [.. words];
        if (Selection.Text is { } database && DatabaseChoice.AppliesTo(command[0]))
        {
            flags = [.. flags, _globals.Database.Name, database];
        }

        try
        {
            return await _globals.RunOther(
                [.. command, "-c", string.Join(',', Seeds.Addresses), .. flags, .. ConfigFlag],
                _machine with
                {
                    Out = output,
                    BinaryOut = null,
                    Opened = opened.Enqueue,
                    Transaction = transaction,
                },
                Settings
            );
        }
        finally
        {
            foreach (IAsyncDisposable connection in opened)
            {
                await connection.DisposeAsync();
            }
        }
    }

    /// <summary>
    /// Creates an invocation for another target: an address, or a saved context, which has separate credentials.
    /// </summary>
    /// <param name="target">The address or context name.</param>
    /// <param name="isSameCluster">
    /// Whether the address is another member of this cluster. If not, this command's credential, TLS and context flags
    /// are not passed on, and only a context's credentials apply.
    /// </param>
    /// <exception cref="FailureException">The target is neither an address nor a context.</exception>
    internal Invocation ForTarget(string target, bool isSameCluster)
    {
        bool isContext = !target.Contains(':', StringComparison.Ordinal);
        string[] flags = FlagsThat(setting =>
            setting != SettingCatalog.Cluster
            && (
                isSameCluster
                || (setting == SettingCatalog.Database && !isContext)
                || !(setting.IsOfCluster || setting == SettingCatalog.Context)
            )
        );
        if (!isContext && DatabaseFlag is null && Selection.Text is { } database)
        {
            flags = [.. flags, _globals.Database.Name, database];
        }

        return _globals.ReadOther(
            [Typed.CommandResult.Command.Name, isContext ? "--context" : "-c", target, .. flags, .. ConfigFlag],
            isSameCluster ? _machine : _machine with { IgnoresDefaultLogin = !isContext },
            isSameCluster ? Settings : null
        );
    }

    /// <summary>Returns the value of a setting's global flag, or null if the flag wasn't passed.</summary>
    internal string? FlagValue(Setting setting) =>
        FlagsThat(each => each == setting) is [_, .., var last] ? last : null;

    private Invocation With(DatabaseChoice selection)
    {
        if (selection == Selection)
        {
            return this;
        }

        var copy = (Invocation)MemberwiseClone();
        (copy.Selection, copy.Lines) = (selection, Lines.ForOtherDatabase());
        return copy;
    }

    // The flag isn't a setting, but a derived command must read the same files.
    private string[] ConfigFlag => Typed.GetValue(_globals.Config) is { } path ? [_globals.Config.Name, path] : [];

    private string[] FlagsThat(Func<Setting, bool> isWanted) =>
        [
            .. Typed
                .RootCommandResult.Command.Options.Where(option =>
                    Array.Exists(SettingCatalog.All, setting => setting.Flag == option.Name && isWanted(setting))
                )
                .SelectMany(option =>
                    Typed.GetResult(option) is { Implicit: false } result
                        ? result.Tokens.Select(static token => token.Value).Prepend(option.Name)
                        : []
                ),
        ];

    /// <summary>Sends all further human-readable output to a writer.</summary>
    internal void RedirectText(TextWriter writer) =>
        Terminal = Terminal with { Error = writer, Out = IsJson ? Terminal.Out : writer };

    /// <summary>Prints an informational line to standard error, unless <c>--quiet</c> is set.</summary>
    internal void Inform(string line)
    {
        if (!IsQuiet)
        {
            Terminal.Error.WriteLine(PlainText.Of(line));
        }
    }

    /// <summary>Reports changed or omitted data on standard error, even if <c>--quiet</c> is set.</summary>
    internal void Warn(string line) => Terminal.Error.WriteLine(PlainText.Of(line));

    // Must not throw: the error being reported may be an unreadable configuration file, or a flag with a missing value.
    private static string? OutputOf(ParseResult typed, Globals globals, Terminal terminal)
    {
        try
        {
            return Settings.Of(typed, globals, terminal, Settings.UseOf(typed)).Find(SettingCatalog.Output)?.Value;
        }
        catch (Exception exception) when (exception is FailureException or InvalidOperationException)
        {
            return terminal.Variable(SettingCatalog.Output.Variable);
        }
    }

    private static OutputFormat FormatOf(ParseResult typed, Globals globals, Terminal terminal)
    {
        (string name, string source) =
            typed.GetValue(globals.Json) ? ("json", "--json")
            : typed.GetValue(globals.Csv) ? ("csv", "--csv")
            : typed.GetValue(globals.Output) is { } flag ? (flag, "--output")
            : terminal.Variable("GRAFT_OUTPUT") is { Length: > 0 } variable
                ? (variable, terminal.SourceOf("GRAFT_OUTPUT"))
            : ("table", "");
        return name switch
        {
            "table" => OutputFormat.Table,
            "wide" => OutputFormat.Wide,
            "json" => OutputFormat.Json,
            "jsonl" => OutputFormat.Jsonl,
            "csv" => OutputFormat.Csv,
            "sheet" => OutputFormat.Sheet,
            _ => throw Failure.Usage($"{source}: expected table, wide, json, jsonl, csv or sheet, found '{name}'"),
        };
    }
}
