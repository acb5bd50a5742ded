// A durable key-value service on ASP.NET Core, which CI runs under the supervisor.
using System.Runtime.InteropServices;

// .NET cannot open a directory to sync it, so this syncs the whole disk.
[DllImport("libc")]
static extern void sync();

void Sync()
{
    if (!args.Contains("--no-sync")) sync();
}

// Completes a write that a kill interrupted.
Sync();
var store = new Lock();
var builder = WebApplication.CreateSlimBuilder();
builder.Logging.SetMinimumLevel(LogLevel.Warning);
var app = builder.Build();

app.MapGet("/kv/{key}", (string key) =>
{
    lock (store) return File.Exists(key) ? Results.Text(File.ReadAllText(key)) : Results.NotFound();
});
app.MapPut("/kv/{key}", async (string key, HttpRequest request) =>
{
    var value = await new StreamReader(request.Body).ReadToEndAsync();
    lock (store)
    {
        File.WriteAllText("pending", value);
        Sync();
        File.Move("pending", key, overwrite: true);
        Sync();
    }
});
app.Run("http://0.0.0.0:8080");
