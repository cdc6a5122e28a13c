using System.Text.Json;
using Graft.Testing;

namespace Graft.EndToEnd.Tests.Programs;

/// <summary>
/// MediaWiki (PHP) from Debian, with four worker processes. Pages, sessions, jobs and translations are in four
/// databases.
/// </summary>
internal sealed class MediaWiki : IApplication
{
    private const string Password = "correct horse battery";

    // Runs the installer if the database is empty, as a container entrypoint would. Uses PHP's built-in web server.
    private const string Start = """
        set -e
        wiki=$1
        php -r 'exit((int)!(new SQLite3("wiki.sqlite"))->querySingle("SELECT count(*) FROM sqlite_master"));' ||
          php "$wiki/maintenance/install.php" --dbtype sqlite --dbpath "$PWD" --dbname wiki \
            --confpath "$(mktemp -d -p "$PWD")" --scriptpath "" --pass "$2" --skins Vector Wiki Admin
        MW_CONFIG_FILE="$PWD/LocalSettings.php" PHP_CLI_SERVER_WORKERS=4 \
          exec php -S "127.0.0.1:$3" -t "$wiki"
        """;

    // The non-default settings that the installer would write.
    private const string Settings = """
        <?php
        $wgServer = 'http://127.0.0.1';
        $wgScriptPath = '';
        $wgDBtype = 'sqlite';
        $wgDBname = 'wiki';
        $wgSQLiteDataDir = __DIR__;
        $wgSecretKey = '65c924056b457a4ee58c4a7e268e31beec10d7dfe81fe6af5597af6b096f8974';
        $wgEnableEmail = false;
        $wgPingback = false;
        function database( $name ) {
            return [ 'type' => 'sqlite', 'dbname' => $name, 'tablePrefix' => '', 'dbDirectory' => __DIR__,
                'variables' => [ 'synchronous' => 'NORMAL' ], 'trxMode' => 'IMMEDIATE', 'flags' => 0 ];
        }
        $wgObjectCaches[CACHE_DB] = [ 'class' => SqlBagOStuff::class, 'server' => database( 'wikicache' ) ];
        $wgSessionCacheType = CACHE_DB;
        $wgLocalisationCacheConf['storeServer'] = database( 'wiki_l10n_cache' );
        $wgJobTypeConf['default'] =
            [ 'class' => 'JobQueueDB', 'claimTTL' => 3600, 'server' => database( 'wiki_jobqueue' ) ];
        wfLoadSkin( 'Vector' );
        """;

    public string[] Databases => ["wiki.sqlite", "wikicache.sqlite", "wiki_jobqueue.sqlite", "wiki_l10n_cache.sqlite"];

    private static string Folder => Path.Join(Prepared.PathOf("mediawiki"), "usr/share/mediawiki");

    public void Configure(string directory)
    {
        File.WriteAllText(Path.Join(directory, "LocalSettings.php"), Settings);
        File.WriteAllText(Path.Join(directory, "start"), Start);
    }

    public string[] Command(int port) => ["sh", "start", Folder, Password, $"{port}"];

    public async Task LogInAsync(HttpClient browser, CancellationToken cancellation)
    {
        string token = await ReadTokenAsync(browser, "login", cancellation);
        await AskAsync(
            browser,
            "action=login",
            [("lgname", "Admin"), ("lgpassword", Password), ("lgtoken", token)],
            cancellation
        );

        // Fetch the CSRF token now. Concurrent first requests could get different tokens, and the session keeps only
        // one.
        await ReadTokenAsync(browser, "csrf", cancellation);
    }

    public async Task AddAsync(HttpClient browser, string name, CancellationToken cancellation)
    {
        string token = await ReadTokenAsync(browser, "csrf", cancellation);
        JsonElement answer = await AskAsync(
            browser,
            "action=edit&assert=user",
            [("title", name), ("text", $"About {name}."), ("createonly", "1"), ("token", token)],
            cancellation
        );
        Assert.Equal("Success", answer.GetProperty("edit").GetProperty("result").GetString());
    }

    public async Task<string> ListAsync(HttpClient browser, CancellationToken cancellation)
    {
        JsonElement answer = await AskAsync(
            browser,
            "action=query&assert=user&list=allpages&aplimit=5000",
            [],
            cancellation
        );
        return answer.GetRawText();
    }

    internal static async Task<string> ReadTokenAsync(HttpClient browser, string kind, CancellationToken cancellation)
    {
        JsonElement answer = await AskAsync(browser, $"action=query&meta=tokens&type={kind}", [], cancellation);
        return answer.GetProperty("query").GetProperty("tokens").GetProperty($"{kind}token").GetString()!;
    }

    private static async Task<JsonElement> AskAsync(
        HttpClient browser,
        string question,
        (string Name, string Value)[] fields,
        CancellationToken cancellation
    )
    {
        using var form = new FormUrlEncodedContent(
            fields.Select(static field => KeyValuePair.Create(field.Name, field.Value))
        );
        return await PostAsync(browser, question, form, cancellation);
    }

    /// <summary>Calls the wiki's API.</summary>
    /// <exception cref="HttpRequestException">The call failed, or its outcome is unknown.</exception>
    internal static async Task<JsonElement> PostAsync(
        HttpClient browser,
        string question,
        HttpContent? form,
        CancellationToken cancellation
    )
    {
        using HttpResponseMessage answer = await browser.PostAsync(
            new Uri($"api.php?format=json&{question}", UriKind.Relative),
            form,
            cancellation
        );
        string said = await answer.EnsureSuccessStatusCode().Content.ReadAsStringAsync(cancellation);

        // Errors also have status 200, and so does a response that is truncated when the application dies.
        return said.EndsWith('}') && !said.StartsWith("{\"error\"", StringComparison.Ordinal)
            ? JsonElement.Parse(said)
            : throw new HttpRequestException($"'{said}'");
    }
}
