using System.Collections.Concurrent;
using System.Net;
using System.Text.RegularExpressions;
using Graft.Testing;

namespace Graft.EndToEnd.Tests.Programs;

/// <summary>
/// The site of <c>dotnet new webapp --auth Individual</c>. Its login cookie is valid only with the Data Protection keys
/// that the site generates in its home directory at the first start.
/// </summary>
internal sealed partial class IdentitySite : IApplication
{
    private const string Account = "admin";
    private const string Password = "Correct-horse-1";

    // The template contains an empty database. Cookies are bound to the content root, so all machines need the same.
    private const string Start = """
        set -e
        [ -e home/app.db ] || cp "$(find "$1/source" -name app.db -not -path '*/bin/*')" home/app.db
        HOME="$PWD/home" exec dotnet "$1/site/Site.dll" --contentRoot "$1/site" --urls "http://127.0.0.1:$2" \
          --ConnectionStrings:DefaultConnection "DataSource=home/app.db;Cache=Shared" --Logging:LogLevel:Default Warning
        """;

    private readonly ConcurrentQueue<string> _attempted = new();

    public string[] Databases => ["home/app.db"];

    public string[] Directories => ["home"];

    private static string Folder => Prepared.PathOf("identity");

    public void Configure(string directory) => File.WriteAllText(Path.Join(directory, "start"), Start);

    public string[] Command(int port) => ["sh", "start", Folder, $"{port}"];

    public async Task LogInAsync(HttpClient browser, CancellationToken cancellation)
    {
        // Without a mail server, the template shows the confirmation link on the page.
        string page = await RegisterAsync(browser, Account, cancellation);
        await GetAsync(
            browser,
            WebUtility.HtmlDecode(ConfirmationLink().Match(page).Groups["url"].Value),
            cancellation
        );
        await SubmitAsync(browser, "Identity/Account/Login", Account, cancellation);
    }

    public async Task AddAsync(HttpClient browser, string name, CancellationToken cancellation)
    {
        _attempted.Enqueue(name);
        await RegisterAsync(browser, name, cancellation);
    }

    public async Task<string> ListAsync(HttpClient browser, CancellationToken cancellation)
    {
        string profile = await GetAsync(browser, "Identity/Account/Manage", cancellation);
        Assert.Contains($"Hello {Account}@example.com", profile, StringComparison.Ordinal);
        var found = new List<string>();
        foreach (string name in _attempted)
        {
            var url = new Uri($"Identity/Account/RegisterConfirmation?email={name}@example.com", UriKind.Relative);
            using HttpResponseMessage response = await browser.GetAsync(url, cancellation);
            found.Add(response.IsSuccessStatusCode ? name : "");
        }

        return string.Join(' ', found);
    }

    private static Task<string> GetAsync(HttpClient browser, string url, CancellationToken cancellation) =>
        browser.GetStringAsync(new Uri(url, UriKind.RelativeOrAbsolute), cancellation);

    private static async Task<string> RegisterAsync(HttpClient browser, string name, CancellationToken cancellation)
    {
        string page = await SubmitAsync(browser, "Identity/Account/Register", name, cancellation);
        return ConfirmationLink().IsMatch(page) ? page : throw new HttpRequestException(page);
    }

    private static async Task<string> SubmitAsync(
        HttpClient browser,
        string path,
        string name,
        CancellationToken cancellation
    )
    {
        string page = await GetAsync(browser, path, cancellation);
        using var form = new FormUrlEncodedContent([
            new("__RequestVerificationToken", FormToken().Match(page).Groups["token"].Value),
            new("Input.Email", $"{name}@example.com"),
            new("Input.Password", Password),
            new("Input.ConfirmPassword", Password),
        ]);
        using HttpResponseMessage response = await browser.PostAsync(
            new Uri(path, UriKind.Relative),
            form,
            cancellation
        );
        return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(cancellation);
    }

    [GeneratedRegex(
        "id=\"confirm-link\" href=\"(?<url>[^\"]+)\"",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 10_000
    )]
    private static partial Regex ConfirmationLink();

    [GeneratedRegex(
        "__RequestVerificationToken\" type=\"hidden\" value=\"(?<token>[^\"]+)\"",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 10_000
    )]
    private static partial Regex FormToken();
}
