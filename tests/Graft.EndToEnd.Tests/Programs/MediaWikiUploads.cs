using System.Text;
using System.Text.Json;

namespace Graft.EndToEnd.Tests.Programs;

/// <summary>
/// MediaWiki in one replicated directory: its own installer creates the databases and the settings with their secret
/// key, and every item is an upload.
/// </summary>
internal sealed class MediaWikiUploads : IApplication
{
    private const string Start = """
        set -e
        if [ ! -e wiki/LocalSettings.php ]; then
          php "$1/maintenance/install.php" --dbtype sqlite --dbpath "$PWD/wiki" --dbname wiki --confpath "$PWD/wiki" \
            --server http://127.0.0.1 --scriptpath "" --pass "$2" --skins Vector Wiki Admin

          # Unlike real machines, the test's machines have different directories.
          sed -i "s|\"$PWD/wiki\"|__DIR__|" wiki/LocalSettings.php
          cat uploads.php >> wiki/LocalSettings.php
        fi
        MW_CONFIG_FILE="$PWD/wiki/LocalSettings.php" PHP_CLI_SERVER_WORKERS=4 \
          exec php -S "127.0.0.1:$3" -t "$1" "$PWD/router.php"
        """;

    private const string Uploads = """
        $wgEnableUploads = true;
        $wgUploadDirectory = __DIR__ . '/images';
        $wgFileExtensions[] = 'txt';
        $wgCacheDirectory = false;
        $wgPingback = false;
        """;

    // Serves the uploads, as the web server's configuration would.
    private const string Router = """
        <?php
        if ( strpos( $_SERVER['REQUEST_URI'], '/images/' ) !== 0 ) { return false; }
        readfile( __DIR__ . '/wiki' . $_SERVER['REQUEST_URI'] );
        """;

    private readonly MediaWiki _wiki = new();

    public string[] Databases => [.. _wiki.Databases.Select(static name => $"wiki/{name}")];

    public string[] Directories => ["wiki"];

    public void Configure(string directory)
    {
        File.WriteAllText(Path.Join(directory, "start"), Start);
        File.WriteAllText(Path.Join(directory, "uploads.php"), Uploads);
        File.WriteAllText(Path.Join(directory, "router.php"), Router);
    }

    public string[] Command(int port) => _wiki.Command(port);

    public Task LogInAsync(HttpClient browser, CancellationToken cancellation) =>
        _wiki.LogInAsync(browser, cancellation);

    public async Task AddAsync(HttpClient browser, string name, CancellationToken cancellation)
    {
        using var token = new StringContent(await MediaWiki.ReadTokenAsync(browser, "csrf", cancellation));
        using var file = new ByteArrayContent(Encoding.UTF8.GetBytes(ContentsOf($"{name}.txt")));
        using var form = new MultipartFormDataContent { { token, "token" }, { file, "file", $"{name}.txt" } };
        string query = $"action=upload&assert=user&ignorewarnings=1&filename={name}.txt";
        JsonElement answer = await MediaWiki.PostAsync(browser, query, form, cancellation);
        Assert.Equal("Success", answer.GetProperty("upload").GetProperty("result").GetString());
    }

    /// <summary>
    /// Also checks that every upload in the database has its file, even if it was never acknowledged.
    /// </summary>
    public async Task<string> ListAsync(HttpClient browser, CancellationToken cancellation)
    {
        const string Query = "action=query&assert=user&list=allimages&ailimit=5000";
        JsonElement answer = await MediaWiki.PostAsync(browser, Query, form: null, cancellation);
        foreach (JsonElement upload in answer.GetProperty("query").GetProperty("allimages").EnumerateArray())
        {
            Assert.Equal(
                ContentsOf(upload.GetProperty("name").GetString()!),
                await browser.GetStringAsync(new Uri(upload.GetProperty("url").GetString()!), cancellation)
            );
        }

        return answer.GetRawText();
    }

    private static string ContentsOf(string file) => string.Concat(Enumerable.Repeat($"This is {file}.\n", 1000));
}
