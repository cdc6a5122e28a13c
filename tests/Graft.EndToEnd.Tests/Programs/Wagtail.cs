using Graft.Testing;

namespace Graft.EndToEnd.Tests.Programs;

/// <summary>
/// Wagtail (Python, Django) from conda-forge, with three gunicorn workers. Runs the site that <c>wagtail start</c>
/// generates, started as in its Dockerfile.
/// </summary>
internal sealed class Wagtail : IApplication
{
    private const string Password = "correct horse battery";
    private const string Pages = "admin/pages/3/";

    private const string Start = """
        set -e
        export PATH="$1/bin:$PATH" PYTHONPATH="$1/site:$PWD" PYTHONDONTWRITEBYTECODE=1
        export DJANGO_SETTINGS_MODULE=settings DJANGO_SUPERUSER_PASSWORD="$2"
        python -m django migrate --noinput

        # It's there from the second start on.
        python -m django createsuperuser --noinput --username ann --email ann@example.org || true
        exec gunicorn --workers 3 --bind "127.0.0.1:$3" mysite.wsgi:application
        """;

    private const string Settings = """
        from mysite.settings.base import *

        DATABASES["default"]["NAME"] = Path(__file__).parent / "db.sqlite3"
        SECRET_KEY = "65c924056b457a4ee58c4a7e268e31beec10d7dfe81fe6af5597af6b096f8974"
        DATABASES["default"]["OPTIONS"] = {"transaction_mode": "IMMEDIATE"}
        ALLOWED_HOSTS = ["127.0.0.1"]
        EMAIL_BACKEND = "django.core.mail.backends.dummy.EmailBackend"
        WAGTAIL_ENABLE_UPDATE_CHECK = False
        WAGTAILAPI_LIMIT_MAX = None

        """;

    private string _token = "";

    public string[] Databases => ["db.sqlite3"];

    private static string Folder => Path.Join(Prepared.PathOf("wagtail"), "env");

    public void Configure(string directory)
    {
        File.WriteAllText(Path.Join(directory, "settings.py"), Settings);
        File.WriteAllText(Path.Join(directory, "start"), Start);
    }

    public string[] Command(int port) => ["sh", "start", Folder, Password, $"{port}"];

    public async Task LogInAsync(HttpClient browser, CancellationToken cancellation)
    {
        await ReadTokenAsync(browser, "admin/login/", cancellation);
        await PostAsync(browser, "admin/login/", [("username", "ann"), ("password", Password)], cancellation);
        await ReadTokenAsync(browser, Pages, cancellation);
    }

    public Task AddAsync(HttpClient browser, string name, CancellationToken cancellation) =>
        PostAsync(
            browser,
            "admin/pages/add/home/homepage/3/",
            [
                ("title", name),
                ("slug", name),
                ("comments-TOTAL_FORMS", "0"),
                ("comments-INITIAL_FORMS", "0"),
                ("action-publish", "action-publish"),
            ],
            cancellation
        );

    public Task<string> ListAsync(HttpClient browser, CancellationToken cancellation) =>
        browser.GetStringAsync(new Uri("admin/api/main/pages/?child_of=3&limit=5000", UriKind.Relative), cancellation);

    // The CSRF token is tied to the session.
    private async Task ReadTokenAsync(HttpClient browser, string page, CancellationToken cancellation)
    {
        string text = await browser.GetStringAsync(new Uri(page, UriKind.Relative), cancellation);
        _token = text.Split("name=\"csrfmiddlewaretoken\" value=\"")[1].Split('"')[0];
    }

    // A rejected submission returns the same form.
    private async Task PostAsync(
        HttpClient browser,
        string page,
        (string Name, string Value)[] fields,
        CancellationToken cancellation
    )
    {
        using var form = new FormUrlEncodedContent(
            fields
                .Append(("csrfmiddlewaretoken", _token))
                .Select(static field => KeyValuePair.Create(field.Item1, field.Item2))
        );
        using HttpResponseMessage answer = await browser.PostAsync(new Uri(page, UriKind.Relative), form, cancellation);
        string said = await answer.EnsureSuccessStatusCode().Content.ReadAsStringAsync(cancellation);
        if (answer.RequestMessage!.RequestUri!.AbsolutePath == $"/{page}")
        {
            throw new HttpRequestException($"{page} shows the form again: {said}");
        }
    }
}
