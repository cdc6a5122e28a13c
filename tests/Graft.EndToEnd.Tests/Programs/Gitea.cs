using Graft.Testing;

namespace Graft.EndToEnd.Tests.Programs;

/// <summary>
/// Gitea (Go) from conda-forge. Issues and sessions are in the database. Git repositories are files in a folder that
/// the machines share.
/// </summary>
internal sealed class Gitea : IApplication
{
    private const string Password = "correct horse battery";
    private const string Issues = "ann/notes/issues";

    // Secrets that Gitea would generate on first start are fixed, so that all machines agree. Outbound calls are
    // disabled.
    private const string Settings = """
        I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true

        [server]
        HTTP_ADDR = 127.0.0.1
        OFFLINE_MODE = true
        DISABLE_SSH = true

        [database]
        DB_TYPE = sqlite3
        PATH = gitea.db

        [repository]
        ROOT = SHARED

        [session]
        PROVIDER = db

        [ui]
        ISSUE_PAGING_NUM = 5000

        [security]
        INSTALL_LOCK = true
        SECRET_KEY = 65c924056b457a4ee58c4a7e268e31beec10d7dfe81fe6af5597af6b096f8974
        INTERNAL_TOKEN = 1be5b8a7a8d36f3a1a3b0a4b4f5bd7d3c0f4d2a1b6e8f7c9d0e1f2a3b4c5d6e7

        [oauth2]
        ENABLED = false
        JWT_SECRET = nmMQgrAnreq0i02D7auhP1_Bz6yj8Y7oKtSUskaeHmQ

        [cron.update_checker]
        ENABLED = false

        """;

    private string _token = "";

    public string[] Databases => ["gitea.db"];

    private static string Folder => Path.Join(Prepared.PathOf("gitea"), "env", "bin");

    public void Configure(string directory)
    {
        string shared = Path.GetFullPath(Path.Join(directory, "..", "repositories"));
        File.WriteAllText(
            Path.Join(directory, "app.ini"),
            Settings.Replace("SHARED", shared, StringComparison.Ordinal)
        );
    }

    // Gitea needs Git on the PATH.
    public string[] Command(int port) =>
        [
            "sh",
            "-c",
            """PATH="$1:$PATH" exec gitea web --config "$PWD/app.ini" --work-path "$PWD" --port "$2" """,
            "sh",
            Folder,
            $"{port}",
        ];

    /// <summary>Registers the first user and creates a private repository.</summary>
    public async Task LogInAsync(HttpClient browser, CancellationToken cancellation)
    {
        await ReadTokenAsync(browser, "user/sign_up", cancellation);
        (string, string)[] account =
        [
            ("user_name", "ann"),
            ("email", "ann@example.org"),
            ("password", Password),
            ("retype", Password),
        ];
        await PostAsync(browser, "user/sign_up", account, cancellation);
        await ReadTokenAsync(browser, "repo/create", cancellation);
        await PostAsync(
            browser,
            "repo/create",
            [("uid", "1"), ("repo_name", "notes"), ("private", "on")],
            cancellation
        );
    }

    public async Task AddAsync(HttpClient browser, string name, CancellationToken cancellation)
    {
        string said = await PostAsync(
            browser,
            $"{Issues}/new",
            [("title", name), ("content", $"About {name}.")],
            cancellation
        );
        Assert.StartsWith($$"""{"redirect":"/{{Issues}}/""", said, StringComparison.Ordinal);
    }

    public Task<string> ListAsync(HttpClient browser, CancellationToken cancellation) =>
        browser.GetStringAsync(new Uri(Issues, UriKind.Relative), cancellation);

    // The CSRF token is tied to the user and is valid for a day.
    private async Task ReadTokenAsync(HttpClient browser, string page, CancellationToken cancellation)
    {
        string text = await browser.GetStringAsync(new Uri(page, UriKind.Relative), cancellation);
        _token = text.Split("name=\"_csrf\" value=\"")[1].Split('"')[0];
    }

    private async Task<string> PostAsync(
        HttpClient browser,
        string page,
        (string Name, string Value)[] fields,
        CancellationToken cancellation
    )
    {
        using var form = new FormUrlEncodedContent(
            fields.Append(("_csrf", _token)).Select(static field => KeyValuePair.Create(field.Item1, field.Item2))
        );
        using HttpResponseMessage answer = await browser.PostAsync(new Uri(page, UriKind.Relative), form, cancellation);
        return await answer.EnsureSuccessStatusCode().Content.ReadAsStringAsync(cancellation);
    }
}
